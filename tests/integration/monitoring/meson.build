# Metrics, diagnoses, traces and events. tests/interop has the same with Prometheus, a browser and nats-server.
if is_variable('martlet_server') and has_replication
  companion = is_variable('martlet_cli') ? ['--martlet', martlet_cli] : []
  foreach name : ['account_pages', 'advice', 'credentials', 'diagnoses', 'events', 'metrics', 'queues',
                  'refusal_reports', 'start_checks', 'tracing']
    test('monitoring-' + name, python3, args: pytest + companion + [files('test_' + name + '.py')],
      suite: 'integration')
  endforeach
  # A sanitizer must be the first library.
  if sanitizer == 'none'
    slow_syncs = shared_module('slow-syncs', 'slow_syncs.cpp', dependencies: dependency('dl'))
    test('monitoring-busy_server', python3, args: pytest + [files('test_busy_server.py')],
      env: {'MARTLET_SLOW_SYNCS': slow_syncs.full_path()}, depends: slow_syncs, suite: 'integration')
  endif
endif
