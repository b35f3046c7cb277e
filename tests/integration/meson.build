# Real processes on loopback. Every test starts its own server on a port of the kernel's choice.
# Programs run side by side; `priority` starts the longest first.
delivery_checker = executable('delivery-checker',
  'delivery_checker.cpp',
  'delivery_churners.cpp',
  'delivery_ledger.cpp',
  'delivery_messages.cpp',
  'delivery_publishers.cpp',
  'delivery_run.cpp',
  'delivery_sockets.cpp',
  'delivery_subscribers.cpp',
  'delivery_tracker.cpp',
  'faulty_broker.cpp',
  # It has no line of the server's, and with a sanitizer it would cost more than the server does.
  override_options: ['b_sanitize=none'],
  dependencies: threads_dep)

faulty_relay = executable('faulty-relay', 'faulty_relay.cpp', dependencies: threads_dep)

# For power cuts: needs libfuse3-dev and /dev/fuse.
fuse_dep = dependency('fuse3', required: false)
if fuse_dep.found() and sanitizer in ['none', 'thread']
  forgetful_disk = executable('forgetful-disk', 'forgetful_disk.cpp', dependencies: fuse_dep,
    override_options: ['b_sanitize=none'])
elif sanitizer in ['none', 'thread']
  foreach name, suite : {'power-cuts': 'integration', 'hung-disk': 'integration', 'histories': 'interop',
                         'long-power-cuts': 'long', 'long-histories': 'long'}
    test(name, python3, args: [skipped_without, 'libfuse3-dev'], suite: [suite, 'always'])
  endforeach
endif

# Of the checker alone, no line of the server's: once is enough.
if sanitizer == 'none'
  test('delivery-checker-self-test', delivery_checker,
    args: ['--self-test'],
    suite: 'integration')
endif

# src/meson.build names the server's executable() so.
if is_variable('martlet_server')
  foreach backend : ['io_uring', 'epoll']
    test('delivery-' + backend, python3,
      args: [files('check_delivery.py'), '--checker', delivery_checker, '--server', martlet_server,
             '--shards', '1,2,4', '--backends', backend],
      suite: ['integration', 'always'])
  endforeach

  test('delivery-profiles', python3,
    args: [files('check_delivery.py'), '--checker', delivery_checker, '--server', martlet_server,
           '--shards', '2', '--backends', 'io_uring,epoll', '--profiles', 'latency,throughput',
           '--messages', '4000000'],
    suite: 'integration')

  # So few members that shards keep losing their last one.
  test('order-when-members-leave', python3,
    args: [files('check_delivery.py'), '--checker', delivery_checker, '--server', martlet_server,
           '--scenarios', 'churn', '--shards', '8', '--steady-members', '4', '--messages', '3000000'],
    suite: 'integration')

  # These mostly wait, so each runs in so many parts. A sanitizer is too slow for the many servers of `mixed_mesh`;
  # what they do in pairs is in `cluster`.
  foreach name, parts : {'cluster': 2} + (sanitizer == 'none' ? {'mixed_mesh': 5} : {})
    foreach part : range(1, parts + 1)
      test('@0@-@1@'.format(name, part), python3,
        args: pytest + ['--part', '@0@/@1@'.format(part, parts), files('test_' + name + '.py')],
        suite: 'integration', priority: 1)
    endforeach
  endforeach

  foreach backend : sanitizer == 'thread' ? ['io_uring'] : ['io_uring', 'epoll']
    test('monitor-' + backend, python3,
      args: pytest + ['-m', 'not timing', '--backends', backend,
                      files('test_monitor_contents.py', 'test_monitor_http.py', 'test_monitor_reference.py',
                            'test_monitor_routes.py', 'test_monitor_strangers.py')],
      suite: 'integration')
  endforeach

  # The cases for each backend. The release build meets all of them on io_uring in the suite `timing`; the address
  # sanitizer repeats on epoll those that open, fill and break sockets.
  if sanitizer == 'none'
    hostile_route_cases = {'epoll': ''}
  elif sanitizer == 'thread'
    hostile_route_cases = {'io_uring': ''}
  else
    hostile_route_cases = {
      'io_uring': '',
      'epoll': 'connections or descriptors or and_RST or half_close or endless or unread or silent_servers or ' +
               'refusing or bombs',
    }
  endif
  foreach backend, cases : hostile_route_cases
    test('hostile-routes-' + backend, python3,
      args: pytest + ['-m', 'not timing', '-k', cases, files('test_hostile_routes.py'), '--server',
                      martlet_server.full_path() + ' --io_backend ' + backend],
      depends: martlet_server,
      suite: 'integration', priority: 1)
  endforeach

  if sanitizer == 'none'
    test('stall-watch', python3, args: pytest + [files('test_stall_watch.py')], suite: 'integration')
  endif

  foreach name : [
    'accounts',
    'authentication',
    'cluster_admission',
    'cluster_options',
    'deployments',
    'hostile_inputs',
    'jetstream',
    'jetstream_cluster',
    'lifecycle',
    'logs',
    'process',
    'processors',
    'stapling',
    'steering',
    'system_account',
    'tuning',
  ] + (sanitizer == 'thread' ? [] : ['slow_readers'])  # that one's memory cannot be judged
    test(name, python3,
      args: pytest + ['-m', 'not timing', files('test_' + name + '.py')],
      suite: 'integration')
  endforeach

  # By hand, with tools/test long: hours. Partitions need root and nft, and a machine that has nothing else to do.
  if sanitizer == 'none'
    foreach name, program : {
      'delivery': [files('check_delivery.py'), ['--checker', delivery_checker, '--full', '--shards', '1,2,4',
                                                '--backends', 'io_uring,epoll']],
      'kills': [files('stream_crashes.py'), ['--seconds', '3600', '--full']],
      'partitions': [files('partitions.py'), ['--faults', '500', '--seed', '7']],
    }
      test('long-' + name, python3,
        args: [program[0], '--server', martlet_server, program[1]],
        suite: 'long', is_parallel: false, timeout: 14400)
    endforeach
    test('long-configuration', python3,
      args: pytest + ['--full', '-k', 'edited_in_place', files('test_configuration.py')],
      suite: 'long', is_parallel: false, timeout: 14400)
    if get_option('companion')
      test('long-martlet-bench', python3,
        args: pytest + ['--martlet', martlet_cli, '--relay', faulty_relay, '--full', files('test_martlet_bench.py')],
        suite: 'long', is_parallel: false, timeout: 1200)
      foreach name : ['busy_poll_gain', 'no_migration']
        test('long-' + name.replace('_', '-'), python3,
          args: [files(name + '.py'), '--server', martlet_server, '--martlet', martlet_cli],
          suite: 'long', is_parallel: false, timeout: 1200)
      endforeach
    endif
    if fuse_dep.found()
      test('power-cuts', python3,
        args: [files('stream_crashes.py'), '--server', martlet_server, '--forget', forgetful_disk, '--seconds', '6'],
        suite: ['integration', 'always'])
      test('long-power-cuts', python3,
        args: [files('stream_crashes.py'), '--server', martlet_server, '--forget', forgetful_disk, '--seconds', '3600', '--full'],
        suite: 'long', is_parallel: false, timeout: 14400)
    endif
    test('stream-crashes', python3,
      args: [files('stream_crashes.py'), '--server', martlet_server, '--seconds', '60'],
      suite: ['integration', 'always'], priority: 1)
  endif

  # The same crashes with several stream shards, and with encryption.
  sharded = {'shards': ['--stream-shards', '4']}
  foreach name, words : {'none': sharded + {'key': ['--store-key']}, 'thread': sharded}.get(sanitizer, {})
    crashes = [files('stream_crashes.py'), '--server', martlet_server, words]
    test('stream-crashes-' + name, python3,
      args: [crashes, '--seconds', '12'], suite: ['integration', 'always'], priority: 1)
    if fuse_dep.found()
      test('power-cuts-' + name, python3,
        args: [crashes, '--forget', forgetful_disk, '--seconds', '6'], suite: ['integration', 'always'])
    endif
  endforeach

  test('configuration', python3,
    args: pytest + [files('test_configuration.py')] +
          (get_option('companion') ? ['--martlet', martlet_cli] : []),
    suite: 'integration', priority: 1)

  # Of scripts and installed files: nothing for a sanitizer.
  if sanitizer == 'none'
    test('harness', python3, args: pytest + [files('test_harness.py')], suite: 'integration')
    test('packaging', python3,
      args: pytest + ['--generate', generate, '--service', service, files('test_packaging.py')] +
            (get_option('companion') ? ['--martlet', martlet_cli] : []),
      suite: 'integration')
  endif

  if get_option('companion')
    # What needs the nats command or nats-server looks for them on PATH, and is skipped without.
    test('martlet-verbs', python3,
      args: pytest + ['--martlet', martlet_cli, files('test_martlet_verbs.py')],
      suite: 'integration')
    test('stream-moves', python3,
      args: pytest + ['--martlet', martlet_cli, files('test_stream_moves.py')],
      suite: 'integration')
    foreach name, cases : {'scenarios': 'test_scenario', 'checks': 'not test_scenario'}
      test('martlet-bench-' + name, python3,
        args: pytest + ['--martlet', martlet_cli, '--relay', faulty_relay, '-k', cases, files('test_martlet_bench.py')],
        suite: 'integration', priority: 1)
    endforeach
    foreach name : ['mix', 'scale', 'sweep']
      test('martlet-bench-' + name, python3,
        args: pytest + ['--martlet', martlet_cli, '--relay', faulty_relay, files('test_bench_' + name + '.py')],
        suite: 'integration', priority: 1)
    endforeach
    test('martlet-doctor', python3,
      args: pytest + ['--martlet', martlet_cli, files('test_doctor.py')],
      suite: 'integration')
    test('martlet-streams', python3,
      args: pytest + ['--martlet', martlet_cli, files('test_martlet_streams.py')],
      suite: 'integration')
    test('martlet-bench-streams', python3,
      args: pytest + ['--martlet', martlet_cli, '--relay', faulty_relay, files('test_bench_streams.py')],
      suite: 'integration', priority: 1)
  endif

  # What must judge time, held against the machine's own pauses; a sanitizer has nothing to say there.
  # Programs whose bounds are seconds run side by side; those that count milliseconds or CPUs follow, alone.
  if sanitizer == 'none'
    foreach name, priority : {'logs': 0, 'processors': -1, 'time_limits': 1}
      test('timing-' + name.replace('_', '-'), python3,
        args: pytest + ['-m', 'timing', files('test_' + name + '.py')],
        suite: 'timing', is_parallel: name != 'processors', priority: priority)
    endforeach

    foreach backend : ['io_uring', 'epoll']
      test('timing-quiet-' + backend, python3,
        args: pytest + ['--backends', backend, files('test_quiet.py')],
        suite: 'timing', priority: 1)
    endforeach

    # How long clients wait beside an attack, whichever it is.
    foreach name : ['hostile_inputs', 'hostile_routes', 'monitor_strangers']
      test('timing-' + name.replace('_', '-'), python3,
        args: pytest + ['-m', 'timing', files('test_' + name + '.py')],
        suite: 'timing', priority: 1)
    endforeach

    # Both backends, and both numbers of shards: the other two pairs have nothing new to show.
    foreach backend, shards : {'io_uring': '2', 'epoll': '1'}
      test('timing-neighbours-' + backend, python3,
        args: pytest + [files('test_neighbours.py'), '--server',
                        martlet_server.full_path() + ' --io_backend ' + backend + ' --shards ' + shards],
        depends: martlet_server,
        suite: 'timing', is_parallel: false, priority: -1)
    endforeach

    if get_option('companion')
      test('timing-bench-stalls', python3,
        args: pytest + ['--martlet', martlet_cli, '--relay', faulty_relay, files('test_bench_stalls.py')],
        suite: 'timing', is_parallel: false, priority: -1)
    endif
  endif
endif

# A build without replication differs in one file. It comes first here, so the linker takes its definitions.
if sanitizer == 'none'
  unreplicated_server = executable('martlet-server-unreplicated',
    configure_file(input: '../../src/raft/core.cpp', output: 'unreplicated_core.cpp', command: copy_file),
    objects: martlet_server.extract_all_objects(recursive: false),
    cpp_args: '-DMARTLET_WITHOUT_REPLICATION', link_args: '-Wl,--allow-multiple-definition',
    dependencies: [precompiled_dep, server_dep, mimalloc_dep], override_options: cold_options)
  test('without-replication', python3,
    args: pytest + ['--server', unreplicated_server, files('test_without_replication.py')],
    suite: 'integration')
endif

# One folder for each feature.
subdir('delivery')
subdir('gateways')
subdir('leaves')
subdir('login')
subdir('manual')
subdir('migration')
subdir('monitoring')
subdir('offload')
subdir('packages')
subdir('platforms')
subdir('publishing')
subdir('redrive')
subdir('refusals')
subdir('resolver')
subdir('restricted')
subdir('settings')
subdir('sharing')
subdir('storage')
subdir('replication')  # after storage, whose fault library it uses
subdir('stream_accounts')
subdir('tenants')
subdir('mqtt')
subdir('tls')
subdir('unix_socket')
subdir('upgrade')  # after storage too
subdir('releases')
