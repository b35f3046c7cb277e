# Imports, exports and subject mappings.
if is_variable('martlet_server')
  test('sharing', python3,
    args: pytest + files('test_mappings.py', 'test_service_imports.py', 'test_stream_imports.py'),
    suite: 'integration')
  test('sharing-across-routes', python3, args: pytest + files('test_across_routes.py'),
    suite: 'integration')
  test('sharing-reports', python3, args: pytest + files('test_system_reports.py', 'test_trace_limits.py'),
    suite: 'integration')
endif
