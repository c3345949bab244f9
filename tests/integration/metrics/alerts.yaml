# promtool test rules: what fires in a cluster in which all goes wrong, and that nothing does where all is well.
rule_files: [../../../deploy/grafana/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a cluster that works
    interval: 1m
    input_series:
      - {series: 'up{job="hyps"}', values: 1x60}
      - {series: hyps_hub_start_time_seconds, values: 100x30 200x30}
      - {series: hyps_hub_accepting, values: 1x60}
      - {series: hyps_store_disk_free_bytes, values: 50x60}
      - {series: hyps_store_disk_size_bytes, values: 100x60}
      - {series: 'hyps_worker_online{worker="w1"}', values: 1x20 0x3 1x37}
      - {series: 'hyps_worker_online{worker="left-long-ago"}', values: 0x60}
      - {series: 'hyps_worker_quarantined{worker="w1"}', values: 0x60}
      - {series: 'hyps_model_ready{model="m"}', values: 1x60}
      - {series: 'hyps_model_troubled{model="m"}', values: 0x60}
      - {series: 'hyps_jobs_failed_total{model="m"}', values: 7x60}
      - {series: 'hyps_jobs_answered_total{model="m"}', values: 0+1x60}
      - {series: 'hyps_jobs_waiting{model="m"}', values: 5x60}
      - {series: 'hyps_jobs_running{model="m"}', values: 4x60}
      - {series: hyps_suspects, values: 0x20 1x3 0x37}
      - {series: 'hyps_accelerator_set_aside{accelerator="a"}', values: 0x60}
      - {series: 'hyps_camera_online{camera="door"}', values: 1x21 0x1 1x37}
      - {series: 'hyps_gateway_online{gateway="g"}', values: 1x20 0x3 1x37}
      - {series: 'hyps_zmq_requests_total{gateway="g"}', values: 0+100x60}
      - {series: 'hyps_zmq_late_replies_total{gateway="g"}', values: 0+1x60}
      - {series: 'hyps_zmq_failed_requests_total{gateway="g"}', values: 3x60}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 23m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 60m, exp_samples: []}

  - name: all goes wrong after half an hour
    interval: 1m
    input_series:
      - {series: 'up{job="hyps"}', values: 1x30 0x30}
      - {series: hyps_hub_start_time_seconds, values: 100x30 200+1x30}
      - {series: hyps_hub_accepting, values: 1x30 0x30}
      - {series: hyps_store_disk_free_bytes, values: 50x30 5x30}
      - {series: hyps_store_disk_size_bytes, values: 100x60}
      - {series: 'hyps_worker_online{worker="w1"}', values: 1x30 0x30}
      - {series: 'hyps_worker_quarantined{worker="w1"}', values: 0x30 1x30}
      - {series: 'hyps_model_ready{model="m"}', values: 1x30 0x30}
      - {series: 'hyps_model_ready{model="n"}', values: 1x60}
      - {series: 'hyps_model_troubled{model="n"}', values: 0x30 1x30}
      - {series: 'hyps_jobs_failed_total{model="m"}', values: 7x30 8+1x30}
      - {series: 'hyps_jobs_answered_total{model="m"}', values: 0+1x30 30x30}
      - {series: 'hyps_jobs_waiting{model="m"}', values: 5x60}
      - {series: 'hyps_jobs_running{model="m"}', values: 4x60}
      - {series: hyps_suspects, values: 0x30 1x30}
      - {series: 'hyps_accelerator_set_aside{accelerator="a"}', values: 0x30 1x30}
      - {series: 'hyps_camera_online{camera="door"}', values: 1x30 0x30}
      - {series: 'hyps_gateway_online{gateway="g"}', values: 1x30 0x30}
      - {series: 'hyps_zmq_requests_total{gateway="h"}', values: 0+100x60}
      - {series: 'hyps_zmq_late_replies_total{gateway="h"}', values: 0x30 10+10x30}
      - {series: 'hyps_zmq_failed_requests_total{gateway="h"}', values: 0x60}
      - {series: hyps_control_nodes, values: 3x60}
      - {series: hyps_control_leading, values: 1x60}
      - {series: hyps_control_survives_failure, values: 1x30 0x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: []}
      - expr: sum by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="HypsHubGone"}', value: 1}
          - {labels: '{alertname="HypsHubRestarts"}', value: 1}
          - {labels: '{alertname="HypsRefusesJobs"}', value: 1}
          - {labels: '{alertname="HypsDiskFillsUp"}', value: 1}
          - {labels: '{alertname="HypsWorkerGone"}', value: 1}
          - {labels: '{alertname="HypsAcceleratorSetAside"}', value: 1}
          - {labels: '{alertname="HypsCameraDown"}', value: 1}
          - {labels: '{alertname="HypsGatewayGone"}', value: 1}
          - {labels: '{alertname="HypsFrigateMissesResults"}', value: 1}
          - {labels: '{alertname="HypsModelNotReady"}', value: 1}
          - {labels: '{alertname="HypsModelTroubled"}', value: 1}
          - {labels: '{alertname="HypsJobsFail"}', value: 1}
          - {labels: '{alertname="HypsJobsStandStill"}', value: 1}
          - {labels: '{alertname="HypsWorkerLies"}', value: 1}
          - {labels: '{alertname="HypsJobKillsWorkers"}', value: 1}
          - {labels: '{alertname="HypsNotRedundant"}', value: 1}
