# `make site` builds this. The site loads nothing from other hosts.
site_name: Usher
site_description: Graceful, coordinated pod eviction for Kubernetes.
copyright: Licensed under the Apache License 2.0
docs_dir: docs
site_dir: site
# Keeps links working without a web server.
use_directory_urls: false

nav:
  - Start:
      - Overview: index.md
      - Run the admission webhook: admission-webhook.md
      - Quick start: quick-start.md
      - Concepts: concepts.md
      - Install: install.md
      - Limits and support: limits-and-support.md
      - Comparison: comparison.md
  - Guides:
      - Upgrade a node pool: node-pool-upgrade.md
      - Check before an upgrade: check.md
      - Drain nodes: draining.md
      - Drain tools: drain-tools.md
      - Policies: policies.md
      - Keep workloads available: keep-available.md
      - Surge: surge.md
      - Write a responder: responders.md
      - Request evictions: requesters.md
      - Node health: node-health.md
      - Validate and audit: validate-and-audit.md
  - Operations:
      - Guards: guards.md
      - Policy engines: policy-engines.md
      - Other installations: other-installations.md
      - Upgrade and uninstall: upgrade-and-uninstall.md
      - Incidents: incidents.md
      - While Usher is down: outages.md
      - Troubleshooting: troubleshooting.md
      - Audit trail: audit-trail.md
      - Alerts: alerts.md
      - Certificates: certificates.md
      - Migration and backup: migration-and-backup.md
      - Security: security.md
      - Kubernetes' own controller: upstream-controller.md
  - Reference:
      - Webhook: webhook.md
      - Gate: gate.md
      - Controller: controller.md
      - Responder protocol: responder-protocol.md
      - Python SDK: sdk.md
      - Rules: rules.md
      - The rules of keepAvailable: keep-available-reference.md
      - Findings of usher check: findings.md
      - API: api.md
      - Commands: commands.md
      - Configuration and file formats: file-formats.md
      - Chart values: values.md
      - Kustomize: kustomize.md
      - RBAC permissions: rbac.md
      - Metrics: metrics.md
      - Deviations from Kubernetes: deviations.md
      - Performance: performance.md
      - Changelog: changelog.md
  - Development:
      - Architecture: architecture.md
      - Promises: promises.md
      - Testing: testing.md
      - Design decisions: decisions.md
not_in_nav: |
  /adr/0*.md

theme:
  name: material
  font: false
  features:
    - content.code.copy
    - navigation.sections
    - navigation.top
    - search.highlight
    - toc.follow
  icon:
    logo: material/door-open
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
      toggle: {icon: material/weather-night, name: Dark}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: indigo
      toggle: {icon: material/weather-sunny, name: Light}

plugins:
  - search
extra_css:
  - site.css
hooks:
  - tools/generate/pages.py

markdown_extensions:
  - admonition
  - attr_list
  - md_in_html
  - pymdownx.highlight: {anchor_linenums: false}
  - pymdownx.superfences
  - tables
  - toc: {permalink: true}

validation:
  nav: {omitted_files: warn, not_found: warn, absolute_links: warn}
  links: {not_found: warn, anchors: warn, absolute_links: warn, unrecognized_links: warn}
