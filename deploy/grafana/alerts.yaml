# What somebody should be told of. Each says what to look at.
groups:
  - name: hyps
    rules:
      - alert: HypsHubGone
        expr: up{job="hyps"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The hub is not responding; accepted jobs are safe and resume when it is back
          description: Check `journalctl --unit hyps-hub` or `docker logs`.
      - alert: HypsHubRestarts
        expr: changes(hyps_hub_start_time_seconds[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: The hub has restarted {{ $value }} times in an hour
          description: Check `journalctl --unit hyps-hub` or `docker logs`.
      - alert: HypsRefusesJobs
        expr: hyps_hub_accepting == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The hub is refusing jobs
          description: Run `hyps get status` for the reason. The usual cause is a full disk.
      - alert: HypsDiskFillsUp
        expr: hyps_store_disk_free_bytes / hyps_store_disk_size_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The hub's disk has {{ $value | humanizePercentage }} left
          description: The hub refuses jobs below disk_reserve_bytes. Free some space, or lower keep_feature_maps_percent.
      - alert: HypsWorkerGone
        # One that left for good is told of for a day.
        expr: hyps_worker_online == 0 and max_over_time(hyps_worker_online[1d]) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Worker {{ $labels.worker }} is offline; other workers take over its tasks
          description: Check the machine, its network and `hyps get workers`.
      - alert: HypsAcceleratorSetAside
        expr: hyps_accelerator_set_aside == 1
        labels: {severity: warning}
        annotations:
          summary: Accelerator {{ $labels.accelerator }} is set aside; the workers compute its images
          description: Run `hyps accelerator list` for the reason.
      - alert: HypsCameraDown
        expr: hyps_camera_online == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Camera {{ $labels.camera }} gets no results
          description: Run `hyps get cameras` for the reason.
      - alert: HypsGatewayGone
        expr: hyps_gateway_online == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Gateway {{ $labels.gateway }} is offline, so it serves neither cameras nor its API
          description: Check `journalctl --unit hyps-gateway` or `docker logs` on its machine.
      - alert: HypsFrigateMissesResults
        expr: (rate(hyps_zmq_late_replies_total[10m]) + rate(hyps_zmq_failed_requests_total[10m])) / rate(hyps_zmq_requests_total[10m]) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the ZeroMQ requests to {{ $labels.gateway }} are late or fail"
          description: Run `hyps get status` for the reason.
      - alert: HypsModelNotReady
        expr: hyps_model_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Model {{ $labels.model }} is not ready
          description: Run `hyps get models` to see what the model is waiting for.
      - alert: HypsModelTroubled
        expr: hyps_model_ready == 1 and hyps_model_troubled == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Model {{ $labels.model }} is running, but has a problem
          description: Run `hyps get models` to see the problem.
      - alert: HypsJobsFail
        expr: increase(hyps_jobs_failed_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Jobs of {{ $labels.model }} are failing
          description: List them with `hyps get jobs --failed`, and retry one with `hyps replay JOB`.
      - alert: HypsJobsStandStill
        expr: hyps_jobs_waiting + hyps_jobs_running > 0 and increase(hyps_jobs_answered_total[10m]) == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Jobs of {{ $labels.model }} are waiting, and none has succeeded in ten minutes
          description: Run `hyps describe job JOB` to see what a job is waiting for.
      - alert: HypsWorkerLies
        expr: hyps_worker_quarantined == 1
        labels: {severity: warning}
        annotations:
          summary: Worker {{ $labels.worker }} returned wrong results and is quarantined until it agrees with a quorum ten times
          description: See `hyps get votes`. The worker's memory or disk may be faulty.
      - alert: HypsJobKillsWorkers
        expr: hyps_suspects > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An unfinished task may be crashing its workers
          description: Check `hyps get jobs` and the log of the last worker that crashed.
      - alert: HypsNotRedundant
        expr: hyps_control_nodes > 0 and hyps_control_leading == 1 and hyps_control_survives_failure == 0 or hyps_control_has_leader == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The cluster would not survive the loss of another control node, or has no leader
          description: Run `hyps get status` to see which node is missing.
