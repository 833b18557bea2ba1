package discover

import "quorate.dev/quorate/regions/schedules"

// writeSchedules never writes a failure drill. The backups are commented out together with their destination, which init cannot know.
func (b *proposalBuilder) writeSchedules(w *yamlWriter) {
	hasImage := b.usesInClusterDNS()
	if hasImage {
		w.writeComment(2, "A Prometheus exporter in every cluster; `quorate monitor rules` prints its alerts. It and the schedules hold",
			"tokens for the other clusters (SECURITY.md#schedules-and-the-monitor).")
		w.writeLinef("  monitor: {}\n  schedules:\n    renewal: {cron: %q} # certificates and tokens", schedules.DefaultRenewalCron)
	}
	if b.profile.Archive == nil {
		return
	}
	w.writeComment(2, "Backups and point-in-time recovery. Create the Secret in every cluster, then enable this block.")
	if hasImage {
		w.writeLinef("  #   backup: {cron: \"0 3 * * *\"}\n  #   drills: [{drill: restore, cron: \"0 9 * * 1\"}]")
	}
	w.writeLinef("  # archive:\n  #   secret: %s-archive\n  #   retentionDays: 14\n  #   repository: %s", b.choices.Name,
		b.profile.Archive.Example)
}
