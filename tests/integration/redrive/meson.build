# The command is one thread, and the server sees only requests that other tests make too.
if is_variable('martlet_server') and is_variable('data_cli') and has_replication and sanitizer != 'thread'
  test('redrive', python3, args: pytest + ['--martlet', data_cli, files('test_redrive.py')], suite: 'integration')
endif
