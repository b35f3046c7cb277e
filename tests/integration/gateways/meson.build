# Gateways. Cases with the mark `reference` mix Martlet with nats-server, and have both backends in one run.
gateway_programs = {
  'admission': files('test_gateway_faults.py', 'test_gateway_logins.py'),
  'monitoring': files('test_monitoring.py', 'test_system_account.py'),
  'operation': files('test_gateway_operation.py'),
  'partitions': files('test_partitioned_regions.py'),
  'routing': files('test_gateway_routing.py', 'test_gateway_topology.py', 'test_leaving_members.py'),
}
foreach name, paths : gateway_programs
  foreach backend : cluster_backends
    test('gateways-' + name + '-' + backend, python3,
      args: pytest + ['--backends', backend, '-m', 'not reference and not timing', paths], suite: 'integration')
  endforeach
  if sanitizer == 'none'
    test('gateways-mixed-' + name, python3, args: pytest + ['-m', 'reference', paths], suite: 'interop')
  endif
endforeach
if sanitizer == 'none'
  test('timing-slow-region', python3, args: pytest + ['-m', 'timing', gateway_programs['operation']],
    suite: 'timing', is_parallel: false, priority: -1)
  test('long-gateways', python3, args: pytest + ['--full', gateway_programs['partitions'], gateway_programs['operation']],
    env: {'MARTLET_STRICT': '1'}, suite: 'long', is_parallel: false, timeout: 7200)
endif

# JetStream. Its servers take turns with the backends.
gateway_streams = pytest + ['--backends', ','.join(cluster_backends), files('test_streams.py')]
if has_replication
  gateway_streams += files('test_delivery_order.py', 'test_shared_streams.py', 'test_slow_links.py')
endif
if get_option('companion')
  gateway_streams += ['--martlet', martlet_cli]
endif
gateway_streams_env = has_replication ? {} : {'MARTLET_WITHOUT_REPLICATION': '1'}
foreach part : ['1', '2', '3']
  test('gateways-streams-' + part, python3, args: gateway_streams + ['-m', 'not reference', '--part', part + '/3'],
    env: gateway_streams_env, suite: 'integration')
endforeach
if sanitizer == 'none'
  foreach part : ['1', '2']
    test('gateways-mixed-streams-' + part, python3, args: gateway_streams + ['-m', 'reference', '--part', part + '/2'],
      env: gateway_streams_env, suite: 'interop')
  endforeach
endif
