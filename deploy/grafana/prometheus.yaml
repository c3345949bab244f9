# Has Prometheus read a cluster's metrics, every 15 s, and hold the alerts' rules against them. For a Prometheus of
# your own take the part below scrape_configs, with the hub's address.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yaml
scrape_configs:
  - job_name: hyps
    authorization: {credentials_file: metrics/key}
    static_configs:
      - targets: ["hub:9184"]
