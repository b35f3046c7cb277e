# Upgrades in place.
upgrade_backends = ['--backends', ','.join(cluster_backends)]
upgrade_files = {'process': 'test_upgrade_process.py', 'mesh': 'test_upgraded_member.py', 'clients': 'test_kept_clients.py',
                 'logins': 'test_kept_logins.py', 'routes': 'test_kept_routes.py', 'streams': 'test_upgraded_streams.py',
                 'odd-state': 'test_odd_state.py', 'changed-host': 'test_changed_host.py',
                 'links': 'test_kept_links.py', 'websockets': 'test_kept_websockets.py'}
if has_replication
  upgrade_files += {'replicas': 'test_upgraded_replicas.py', 'raft-connections': 'test_kept_raft_connections.py'}
endif
upgrade_files += {'tls': 'test_kept_tls.py', 'mqtt-ports': 'test_kept_mqtt_ports.py'}
foreach name, file : upgrade_files
  test('upgrade-' + name, python3, args: pytest + upgrade_backends + files(file),
    env: is_variable('file_faults') ? {'MARTLET_FILE_FAULTS': file_faults.full_path()} : {},
    depends: is_variable('file_faults') ? [file_faults] : [],
    suite: ['integration'] + (name == 'links' ? ['heavy'] : []))
endforeach
if get_option('companion')
  test('upgrade-cluster-command', python3,
    args: pytest + upgrade_backends + ['--martlet', martlet_cli, files('test_cluster_command.py')], suite: 'integration')
  if has_replication
    test('upgrade-transfer', python3, suite: 'integration',
      args: pytest + upgrade_backends + ['--martlet', martlet_cli, files('test_transfer_during_upgrade.py')])
  endif
endif
test('long-upgrade-streams', python3, args: pytest + files('test_upgraded_streams.py') + ['--full', '-k', 'idle or kill_9'],
  suite: 'long', is_parallel: false, timeout: 3600)

under_load = pytest + files('test_upgrades_under_load.py')
possible = has_replication ? 'test' : 'not replicated'
# Each cluster on one backend.
quick_cases = possible + ' and (alone or replicated and io_uring or not replicated and epoll)'
test('upgrades-under-load', python3, args: under_load + ['-k', quick_cases], suite: 'interop')
test('long-upgrades-under-load', python3, args: under_load + ['--full', '-k', possible],
  env: {'MARTLET_STRICT': '1'}, suite: 'long', is_parallel: false, timeout: 3600)
