# Clusters of real servers. They mostly wait for elections, so each file is a program of its own.
if is_variable('martlet_server') and has_replication
  faults = is_variable('file_faults') ? [file_faults] : []
  faults_env = is_variable('file_faults') ? {'MARTLET_FILE_FAULTS': file_faults.full_path()} : {}
  confirming = is_variable('data_cli') ? ['--martlet', data_cli] : []
  foreach backend : cluster_backends
    foreach name : ['cluster_reports', 'confirm_stores', 'erasure', 'failover', 'kubernetes', 'leader_transfer', 'mistakes',
                    'one_seed', 'placement', 'raft_connections', 'recovery',
                    'replicated_consumers', 'replicated_streams', 'store_identity', 'stream_shards',
                    'system_requests', 'unsynced', 'with_other_features', 'work_queues']
      parts = name in ['recovery', 'with_other_features'] ? {'-1': '1/2', '-2': '2/2'} : {'': '1/1'}
      if name in ['confirm_stores', 'leader_transfer', 'store_identity']
        parts = {'-1': '1/3', '-2': '2/3', '-3': '3/3'}
      endif
      foreach suffix, part : parts
        test('replication-' + name.replace('replicated_', '').replace('_', '-') + suffix + '-' + backend, python3,
          args: pytest + confirming + ['--backends', backend, '--part', part, files('test_' + name + '.py')],
          env: faults_env, depends: faults, suite: 'integration', priority: 1)
      endforeach
    endforeach
  endforeach
  if sanitizer == 'none'
    test('long-replica-soak', python3, args: pytest + ['-s', files('test_replica_soak.py')],
      suite: 'long', timeout: 7500)
  endif
endif
