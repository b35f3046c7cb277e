# Clusters of real servers. They mostly wait for elections, so each file is a program of its own.
if is_variable('martlet_server') and has_replication
  faults = is_variable('file_faults') ? [file_faults] : []
  faults_env = is_variable('file_faults') ? {'MARTLET_FILE_FAULTS': file_faults.full_path()} : {}
  # A sanitizer makes them cost five times as much, so each takes one backend.
  foreach backend : {'none': ['io_uring', 'epoll'], 'thread': ['epoll']}.get(sanitizer, ['io_uring'])
    foreach name : ['cluster_reports', 'placement', 'recovery', 'replicated_consumers', 'replicated_streams',
                    'system_requests', 'with_other_features']
      test('replication-' + name.replace('replicated_', '').replace('_', '-') + '-' + backend, python3,
        args: pytest + ['--backends', backend, '-k', 'not thousand_idle', files('test_' + name + '.py')],
        env: faults_env, depends: faults, suite: 'integration', priority: 1, timeout: 900)
    endforeach
    # A sanitized server that gets a twentieth of a CPU cannot send the heartbeats of a thousand groups in time.
    test('replication-idle-siblings-' + backend, python3,
      args: pytest + ['--backends', backend, '-k', 'thousand_idle', files('test_with_other_features.py')],
      suite: 'integration', is_parallel: sanitizer == 'none', priority: -1, timeout: 900)
  endforeach
endif
