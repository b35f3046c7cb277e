# Real clients and nats-servers, which tools/install-interop builds.
foreach backend, login : {'io_uring': [], 'epoll': ['--user', 'interop:secret']}
  test('clients-' + backend, python3,
    args: [files('run.py'), '--server', martlet_server, login, '--', '--io_backend', backend],
    suite: 'interop')
endforeach

foreach name : [
  'browser',
  'cluster_guides',
  'gateway_streams',
  'history_checker',
  'mqtt_clients',
  'old_leaf_peers',
  'real_credentials',
  'same_access',
  'same_streams',
  'secure_clients',
  'secure_cluster',
  'stream_clients',
  'tenant_upgrade',
  'tls_upgrade',
  'unix_dialer',
]
  test(name, python3,
    args: pytest + ['-m', 'not timing', files('test_' + name + '.py')],
    suite: 'interop')
endforeach

if has_replication
  foreach name : ['console', 'operator_tools', 'prometheus']
    test(name, python3, args: pytest + [files('test_' + name + '.py')], suite: 'interop')
  endforeach
endif

if get_option('companion')
  test('mqtt_migration', python3, args: pytest + ['--martlet', martlet_cli, files('test_mqtt_migration.py')],
    suite: 'interop')
endif

# Its members take turns with the backends.
if get_option('companion') and has_replication
  maintenance = pytest + ['--backends', ','.join(cluster_backends), '--martlet', martlet_cli, files('test_maintenance.py')]
  test('maintenance', python3, args: maintenance, suite: 'interop')
  test('long-maintenance', python3, args: maintenance + ['--full'], env: {'MARTLET_STRICT': '1'},
    suite: 'long', is_parallel: false, timeout: 3600)
endif

# Replicated streams under faults. The seed chooses the io backend.
if is_variable('forgetful_disk') and has_replication
  histories = pytest + [files('test_histories.py'), '--forgetful-disk', forgetful_disk]
  test('histories', python3, args: histories, suite: ['interop', 'always'], priority: 1)
  test('long-histories', python3, args: histories + ['--full'], env: {'MARTLET_STRICT': '1'},
    suite: 'long', is_parallel: false, timeout: 14400)
endif

test('long-mqtt-conformance', python3, args: pytest + [files('test_mqtt_conformance.py')],
  suite: 'long', is_parallel: false, timeout: 600)

# What a walk loses depends on how soon its clients get a CPU to reconnect.
test('timing-upgrade-walk', python3,
  args: [files('upgrade_walk.py'), '--server', martlet_server],
  suite: 'timing', is_parallel: false, priority: -1)

# Of the driver alone: which failures get a second try.
test('interop-reasons', python3, args: pytest + [files('test_run.py')], suite: 'integration')

test('timing-standby', python3,
  args: pytest + ['-m', 'timing', files('test_cluster_guides.py')],
  suite: 'timing', is_parallel: false, priority: -1)

foreach name, program : {
  'cluster-guides': pytest + [files('test_cluster_guides.py')],
  'streams': pytest + [files('test_same_streams.py', 'test_stream_clients.py')],
  'upgrades': [files('upgrade_walk.py'), '--server', martlet_server],
}
  test('long-' + name, python3, args: program + ['--full'], env: {'MARTLET_STRICT': '1'},
    suite: 'long', is_parallel: false, timeout: 14400)
endforeach
