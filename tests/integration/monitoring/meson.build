# Metrics, diagnoses, traces and events. tests/interop has the same with Prometheus, a browser and nats-server.
if is_variable('martlet_server') and has_replication
  companion = is_variable('martlet_cli') ? ['--martlet', martlet_cli] : []
  foreach name : ['account_pages', 'advice', 'credentials', 'diagnoses', 'events', 'metrics', 'queues', 'tracing']
    test('monitoring-' + name, python3, args: pytest + companion + [files('test_' + name + '.py')],
      suite: 'integration')
  endforeach
endif
