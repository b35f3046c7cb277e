# The Unix socket for local clients. tests/interop has the example with nats.go.
if is_variable('martlet_server')
  companion = is_variable('martlet_cli') ? ['--martlet', martlet_cli] : []
  foreach name : ['socket_clients', 'socket_file']
    test('unix-' + name.replace('_', '-'), python3,
      args: pytest + companion + ['-m', 'not timing', files('test_' + name + '.py')],
      suite: 'integration')
  endforeach
  if sanitizer == 'none'
    test('timing-unix-socket', python3, args: pytest + ['-m', 'timing', files('test_socket_clients.py')],
      suite: 'timing')
  endif
endif
