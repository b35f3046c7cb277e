# Upgrades in place.
test('upgrade_process', python3, args: pytest + files('test_upgrade_process.py'), suite: 'integration', timeout: 600)
test('upgrade_mesh', python3, args: pytest + files('test_upgraded_member.py'), suite: 'integration', timeout: 600)
foreach part : ['clients', 'logins', 'routes']
  test('upgrade_' + part, python3, args: pytest + files('test_kept_' + part + '.py'), suite: 'integration', timeout: 600)
endforeach

under_load = pytest + files('test_upgrades_under_load.py')
possible = has_replication ? 'test' : 'not replicated'
# Each cluster on one backend.
quick_cases = possible + ' and (alone or replicated and io_uring or not replicated and epoll)'
test('upgrades-under-load', python3, args: under_load + ['-k', quick_cases], suite: 'interop', timeout: 600)
test('long-upgrades-under-load', python3, args: under_load + ['--full', '-k', possible],
  env: {'MARTLET_STRICT': '1'}, suite: 'long', is_parallel: false, timeout: 3600)

test('upgrade_streams', python3, args: pytest + files('test_upgraded_streams.py'),
  env: is_variable('file_faults') ? {'MARTLET_FILE_FAULTS': file_faults.full_path()} : {},
  depends: is_variable('file_faults') ? [file_faults] : [], suite: 'integration', timeout: 900)
test('long-upgrade-streams', python3, args: pytest + files('test_upgraded_streams.py') + ['--full', '-k', 'idle or kill_9'],
  suite: 'long', is_parallel: false, timeout: 3600)
if has_replication
  test('upgrade_replicas', python3, args: pytest + files('test_upgraded_replicas.py'), suite: 'integration', timeout: 900)
endif
