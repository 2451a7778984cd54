resources: [../../base]
components: [../../components/service-monitor, ../../monitoring]
patches:
- target: {name: .*}
  patch: '{kind: any, metadata: {name: any, annotations: {runbook: "https://docs.test/runbook.md"}}}'
replacements:
- source: {kind: PrometheusRule, fieldPath: metadata.annotations.runbook}
  targets:
  - select: {kind: PrometheusRule}
    fieldPaths: [spec.groups.*.rules.*.annotations.runbook_url]
    options: {delimiter: '"', index: 1}