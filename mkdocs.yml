# The manual as a site; "make docs" builds it. It loads nothing from other hosts, so it uses the system's fonts.
site_name: pgvigil
use_directory_urls: false
hooks: [scripts/docs/hooks.py]
extra_css: [site.css]

theme:
  name: material
  font: false
  icon: {logo: material/database-eye}
  features: [content.code.copy, navigation.footer, navigation.top, search.highlight, toc.follow]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.quotes: {callouts: true} # GitHub's "> [!WARNING]"
  - pymdownx.superfences
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

# Files outside docs/.
not_in_nav: |
  /source/

nav:
  - Essentials:
      - index.md
      - concepts.md
      - getting-started.md
      - guarantees.md
      - install/kubernetes.md
      - install/machines.md
      - configure/applications.md
      - backup/backup.md
      - backup/restore-in-place.md
      - operate/monitoring.md
      - operate/maintenance.md
      - operate/members.md
      - upgrading.md
  - Install:
      - install/kubernetes-options.md
      - install/compose.md
      - install/hosts.md
      - install/import.md
      - install/migration.md
      - upgrading-earlier.md
  - Configure:
      - configure/settings.md
      - configure/roles.md
      - configure/passwords.md
      - configure/tls.md
      - configure/pooler.md
      - configure/scripts.md
  - Replicate:
      - replication/standbys.md
      - replication/slots.md
      - replication/standby-clusters.md
  - Back up:
      - backup/repositories.md
      - backup/restore.md
  - Operate:
      - operate/failover.md
      - operate/major-upgrade.md
      - operate/volumes.md
      - operate/compare.md
      - operate/recovery.md
  - Runbook: runbook.md
  - Reference:
      - reference/cli.md
      - reference/configuration.md
      - reference/rest.md
      - reference/metrics.md
      - reference/limits.md
      - reference/versions.md
      - reference/patroni.md
      - Chart values: source/charts/pgvigil/README.md
      - source/CHANGELOG.md
  - Design:
      - internals/design.md
      - internals/design/cycle.md
      - internals/rules.md
      - internals/design/fencing.md
      - internals/design/short-lease.md
      - internals/design/guard.md
      - internals/design/election.md
      - internals/design/promotion.md
      - internals/design/replication.md
      - internals/design/handover.md
      - internals/design/rejoin.md
      - internals/design/wal.md
      - internals/design/lifecycle.md
      - internals/design/standby-timelines.md
      - internals/design/etcd.md
  - Internals:
      - internals/architecture.md
      - internals/controller.md
      - internals/formats.md
      - internals/patroni.md
      - internals/testing.md
      - internals/benchmarks.md
      - internals/release.md
