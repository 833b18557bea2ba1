// See ../libpq.py.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"
	"github.com/jackc/pgx/v5/pgxpool"
)

func main() {
	config, err := pgxpool.ParseConfig(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	timeout := 30 * time.Second
	if seconds, err := strconv.Atoi(os.Getenv("CANCEL_SECONDS")); err == nil {
		timeout = time.Duration(seconds) * time.Second
		config.ConnConfig.BuildContextWatcherHandler = func(c *pgconn.PgConn) ctxwatch.Handler {
			return &pgconn.CancelRequestContextWatcherHandler{Conn: c, DeadlineDelay: timeout}
		}
	}
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		log.Fatal(err)
	}
	for n, _ := strconv.Atoi(os.Args[2]); ; n++ {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		if _, err := pool.Exec(ctx, "insert into commits values ($1)", n); err != nil {
			fmt.Println("failed", time.Now().UnixMilli(), err)
		} else {
			fmt.Println("committed", time.Now().UnixMilli(), n)
		}
		cancel()
		time.Sleep(100 * time.Millisecond)
	}
}
