package servers

import (
	"context"
	"errors"
	"fmt"
	"time"

	mdns "github.com/miekg/dns"
)

// waitUntilReady waits until the server returns the SOA of each zone, signed if configured. For a resolver, any response is enough.
func (s *Server) waitUntilReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for _, zone := range s.Config.Zones() {
		if err := s.pollUntil(ctx, func() error { return s.checkServesZone(ctx, zone) }); err != nil {
			return fmt.Errorf("%s at %s does not answer for %s: %w", s.Kind, s.Address, zone, err)
		}
	}
	return nil
}

// pollUntil checks a condition every 10 ms. If the server exits or the context is done first, it returns the condition's last error.
func (s *Server) pollUntil(ctx context.Context, condition func() error) error {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		err := condition()
		if err == nil {
			return nil
		}
		select {
		case <-s.done:
			return fmt.Errorf("it ended: %w", err)
		case <-ctx.Done():
			return err
		case <-tick.C:
		}
	}
}

func (s *Server) checkServesZone(ctx context.Context, zone string) error {
	reply, err := s.sendQuery(ctx, zone, mdns.TypeSOA)
	if err != nil || s.templateData.Resolver || s.templateData.noWait {
		return err
	}
	if reply.Rcode != mdns.RcodeSuccess || !reply.Authoritative && s.Kind != CoreDNS || len(reply.Answer) == 0 {
		return fmt.Errorf("it says %s with %d answers", mdns.RcodeToString[reply.Rcode], len(reply.Answer))
	}
	if s.Config.Signed && len(reply.Answer) < 2 {
		return errors.New("the zone is not signed yet")
	}
	return nil
}

// sendQuery sends one UDP query, signed if the key selects a view.
func (s *Server) sendQuery(ctx context.Context, name string, kind uint16) (*mdns.Msg, error) {
	query := new(mdns.Msg)
	query.SetQuestion(name, kind)
	query.SetEdns0(1232, s.Config.Signed)
	client := mdns.Client{Timeout: time.Second}
	if s.Config.Views {
		key := s.Config.Key
		client.TsigSecret = map[string]string{key.Name: key.Secret}
		query.SetTsig(key.Name, mdns.Fqdn(key.Algorithm), 300, time.Now().Unix())
	}
	reply, _, err := client.ExchangeContext(ctx, query, s.Address)
	return reply, err
}

// Serial queries the zone's SOA serial.
func (s *Server) Serial(ctx context.Context) (uint32, error) {
	reply, err := s.sendQuery(ctx, s.Config.Zone, mdns.TypeSOA)
	if err != nil {
		return 0, err
	}
	for _, rr := range reply.Answer {
		if soa, ok := rr.(*mdns.SOA); ok {
			return soa.Serial, nil
		}
	}
	return 0, fmt.Errorf("%s at %s has no SOA for %s: it says %s", s.Kind, s.Address, s.Config.Zone, mdns.RcodeToString[reply.Rcode])
}
