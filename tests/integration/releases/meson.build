# Against the earlier release that tools/test names in MARTLET_OTHER_SERVER.
if is_variable('martlet_server') and sanitizer == 'none'
  # A rotation runs only one of these programs, but a change to a shared helper can break any.
  test('releases-collect', python3, args: pytest + ['--collect-only', meson.current_source_dir()], suite: 'structure')

  release_programs = {
    'single-server': ['test_release_changes.py', 'single_server'],
    'clients': ['test_release_clients.py', has_replication ? 'test' : 'single_server'],
    'groups': ['test_release_groups.py', 'test'],
    'logins': ['test_release_logins.py', 'test'],
    'old-blocks': ['test_release_old_blocks.py', 'test'],
    'ports': ['test_release_ports.py', 'test'],
    'mqtt': ['test_release_mqtt.py', 'test'],
  }
  if has_replication
    release_programs += {'stream-shards': ['test_release_shards.py', 'test'], 'queues': ['test_release_queues.py', 'test'],
      'too-old': ['test_release_too_old.py', 'test']}
    foreach change : ['upgrade-restart', 'upgrade-in_place', 'downgrade-restart', 'downgrade-in_place']
      release_programs += {'cluster-' + change.replace('_', '-'): ['test_release_changes.py', 'cluster and ' + change]}
    endforeach
  endif
  if get_option('companion')
    test('releases-offload', python3, args: pytest + ['--martlet', martlet_cli, files('test_release_offload.py')],
      suite: 'releases')
    test('releases-cluster-command', python3, args: pytest + ['--martlet', martlet_cli, files('test_release_command.py')],
      suite: 'releases')
  endif
  foreach backend : ['io_uring', 'epoll']
    foreach name, program : release_programs
      test('releases-' + name + '-' + backend, python3,
        args: pytest + ['--backends', backend, '-k', program[1], files(program[0])], suite: 'releases')
    endforeach
  endforeach
endif
