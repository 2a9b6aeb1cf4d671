# Alert rules for Prometheus. They assume that one job scrapes all members and gateways of one cluster, and nothing else.
groups:
  - name: muster-services
    rules:
      # Every server counts all instances. One that is cut off has only old counts, which must not hide an outage.
      - record: job_ns_service:muster_service_healthy_instances:max
        expr: |
          max by (job, ns, service) (
            muster_service_healthy_instances and on (job, instance, ns) muster_catalog_current == 1
          )

      # A server reports 0 for a service that has lost its last instance, but forgets it at a restart. So this remembers the
      # services of the last day.
      - record: job_ns_service:muster_service_vanished:zero
        expr: |
          0 * max_over_time(job_ns_service:muster_service_healthy_instances:max[1d])
          unless job_ns_service:muster_service_healthy_instances:max

      # It ends the alert for a service without instances that has had no healthy one for a day, since its 0 stays.
      - record: job_ns_service:muster_service_instances:max
        expr: max by (job, ns, service) (sum without (health) (muster_service_instances))

      # A server that has restarted does not know how the instances left, so the last value counts.
      - record: job_ns_service:muster_service_drained:min
        expr: |
          min by (job, ns, service) (muster_service_drained and on (job, instance, ns) muster_catalog_current == 1)

      # This ignores a failover, during which two instances may pass the primary's check.
      - record: job_ns_service:muster_service_healthy_instances:min5m
        expr: min_over_time(job_ns_service:muster_service_healthy_instances:max[5m])

      # A missing series means something only while a server can count all services.
      - alert: MusterServiceHasNoHealthyInstance
        expr: |
          (
            job_ns_service:muster_service_healthy_instances:max == 0
            or job_ns_service:muster_service_vanished:zero and on (job) muster_catalog_complete == 1
            or job_ns_service:muster_service_vanished:zero
              and on (job, ns) (muster_catalog_current == 1 and muster_catalog_omitted_services == 0)
          )
          unless last_over_time(job_ns_service:muster_service_drained:min[1d]) == 1
          unless (
            max_over_time(job_ns_service:muster_service_healthy_instances:max[1d]) == 0
            unless job_ns_service:muster_service_instances:max > 0
          )
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No local instance of {{ $labels.service }} in the namespace {{ $labels.ns }} is up and not critical."

      # A check may be there to choose among the instances, as a database's replicas fail the primary's check. So a service
      # with checks must also have fewer healthy instances than it had during the last day.
      - alert: MusterServiceIsHalfCritical
        expr: |
          max by (job, ns, service) (
            muster_service_instances{health="critical"} / ignoring (health) sum without (health) (muster_service_instances)
            and on (job, instance, ns) muster_catalog_current == 1
          ) >= 0.5
          and job_ns_service:muster_service_healthy_instances:max > 0
          unless (
            job_ns_service:muster_service_healthy_instances:max
              >= max_over_time(job_ns_service:muster_service_healthy_instances:min5m[1d])
            and on (job, ns, service) muster_service_checked_instances > 0
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Half or more of the instances of {{ $labels.service }} in the namespace {{ $labels.ns }} are critical."

      # Each server assesses the reports of its own callers, as it does for the console. A short pause does not end the alert.
      - alert: MusterServiceCallsAreFailing
        expr: max by (job, ns, service) (max_over_time(muster_traffic_problem[2m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Calls to {{ $labels.service }} in the namespace {{ $labels.ns }} fail, or avoid an instance. `musterd ctl service status` says why."

      - alert: MusterOriginIsOutOfSync
        expr: |
          min by (job, ns, origin) (muster_sync_stale_since_seconds and on (job, instance, ns) muster_catalog_current == 1) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The instances from {{ $labels.origin }} in the namespace {{ $labels.ns }} have not been updated since {{ $value | humanizeTimestamp }}. `musterd sync status` says why."

      # Each server counts its own readers. A program that restarts for a value is behind meanwhile, and so is one that has just connected.
      - alert: MusterConfigReadersAreOutOfStep
        expr: sum by (job, state) (muster_config_readers{state=~"behind|refused|ahead"}) > 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} readers do not use the current value of a configuration: they are {{ $labels.state }}. `musterd ctl config list` says of which, and `musterd ctl config status` why."

      - alert: MusterServicesAreNotCounted
        expr: |
          max by (job) (muster_catalog_complete) == 0 unless on (job) muster_catalog_current == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "No server reports current instance counts, so the alerts for services cannot fire. Check the quorum, and whether the scrape's user may read the services."

      - alert: MusterServicesAreOmitted
        expr: min by (job, ns) (muster_catalog_omitted_services) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The namespace {{ $labels.ns }} has too many services for one scrape, so {{ $value }} have no counts and no alerts."

  - name: muster-cluster
    rules:
      # A server that is down has no series either, so only its past shows that the target is Muster.
      - alert: MusterServerIsDown
        expr: up == 0 and on (job) max_over_time(muster_catalog_complete[1d])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."

      - alert: MusterHasNoLeader
        expr: |
          max by (job) (up and on (job) max_over_time(etcd_server_has_leader[1d]) and on (job) max_over_time(muster_catalog_complete[1d]))
          unless on (job) etcd_server_has_leader == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No member that Prometheus reaches has a leader. Without one, nothing can register or change."

      - alert: MusterStoreIsNearlyFull
        expr: |
          max by (job) (
            etcd_mvcc_db_total_size_in_use_in_bytes / (etcd_server_quota_backend_bytes > 0)
            and on (job, instance) muster_catalog_complete
          ) > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The store uses {{ $value | humanizePercentage }} of its quota, at which it refuses writes. Compact it, or raise --quota-backend-bytes."

      # A member that is cut off may not know that an alarm was disarmed.
      - alert: MusterAlarmIsRaised
        expr: max by (job) (muster_alarms and on (job, instance) etcd_server_has_leader == 1) > 0
        labels: { severity: critical }
        annotations:
          summary: "The cluster has the alarm NOSPACE or CORRUPT, so nothing can register or change. `musterd doctor` prints the remedy."

      # A disk that has room for a moment does not end the alert.
      - alert: MusterDiskIsFull
        expr: max_over_time(muster_disk_full[2m]) == 1
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full or failing, so that member stores no writes. Free some space, or read its log."

      # A member that has restarted does not know of the backups that clients have saved from it.
      - alert: MusterBackupIsOld
        expr: time() - max by (job) (max_over_time(muster_last_backup_timestamp_seconds[26h])) > 26 * 3600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "No member has saved a backup for over a day. Start the members with --backup-dir, or read their logs."

      # Lower the 28 days of the next two alerts if your certificates are short-lived. Revocation lists usually are.
      - alert: MusterCertificateExpires
        expr: |
          muster_certificate_expiry_timestamp_seconds{kind=~"own|authority"} - time() < 28 * 86400
          or muster_certificate_expiry_timestamp_seconds{kind="list"} - time() < 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.subject }} ({{ $labels.kind }}) on the {{ $labels.port }} port of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."

      # A client that has left one server may have shown a renewed certificate to another.
      - alert: MusterClientCertificateExpires
        expr: |
          (
            min by (job, subject) (muster_certificate_expiry_timestamp_seconds{kind="client"})
            or max by (job, subject) (muster_certificate_expiry_timestamp_seconds{kind="recent_client"})
          ) - time() < 28 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.subject }} expires in {{ $value | humanizeDuration }}. Renew it with `musterd cert renew`, and copy it to all its hosts."
