# Stores and backups of several releases of nats-server. Neither path has threads of its own.
if is_variable('martlet_server') and is_variable('data_cli') and sanitizer != 'thread'
  migration_args = pytest + ['--martlet', data_cli,
                             files('test_cluster_migration.py', 'test_import_errors.py', 'test_random_stores.py',
                                   'test_source_positions.py')]
  migration_env = has_replication ? {} : {'MARTLET_WITHOUT_REPLICATION': '1'}
  test('migration', python3, args: migration_args, env: migration_env, suite: ['integration', 'heavy'])
  live_args = pytest + ['--martlet', data_cli, files('test_live_migration.py')]
  foreach part : ['1', '2', '3']
    test('live-migration-' + part, python3, args: live_args + ['--part', part + '/3'], env: migration_env,
      suite: 'integration')
  endforeach
  if sanitizer == 'none'
    test('long-live-migration', python3, args: live_args + ['--full'], env: migration_env,
      suite: 'long', timeout: 3600)
    test('long-migration', python3, args: migration_args + ['--full'], env: migration_env,
      suite: 'long', timeout: 14400)
  endif
endif
