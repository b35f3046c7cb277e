# Imports, exports and subject mappings.
if is_variable('martlet_server')
  test('sharing', python3,
    args: pytest + files('test_mappings.py', 'test_service_imports.py', 'test_stream_imports.py'),
    suite: 'integration')
  test('sharing-across-routes', python3, args: pytest + files('test_across_routes.py'),
    suite: 'integration')
  queue_groups = pytest + ['--backends', ','.join(cluster_backends), files('test_queue_groups.py')]
  test('sharing-queue-groups', python3, args: queue_groups + ['-m', 'not reference'], suite: 'integration')
  if sanitizer == 'none'
    test('sharing-mixed-queue-groups', python3, args: queue_groups + ['-m', 'reference'], suite: 'interop')
  endif
  test('sharing-reports', python3, args: pytest + files('test_system_reports.py', 'test_trace_limits.py'),
    suite: 'integration')
endif
