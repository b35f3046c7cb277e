# Other brokers beside NATS servers, by one load generator; see README.md.
if get_option('companion')
  peers_lib = static_library('peers',
    'brokers.cpp',
    'link.cpp',
    'load.cpp',
    'table.cpp',
    'wire.cpp',
    dependencies: [precompiled_dep, compare_dep])
  peers_dep = declare_dependency(link_with: peers_lib, dependencies: [compare_dep])

  peer_table = executable('peer-table', 'main.cpp',
    dependencies: [peers_dep, cli11_dep, mimalloc_dep],
    override_options: ['optimization=0'])
endif

if get_option('companion') and get_option('tests')
  test('peers', executable('peers_test',
    ['load_test.cpp',
     'table_test.cpp',
     'wire_test.cpp'],
    dependencies: [tests_precompiled_dep, peers_dep, gtest_dep, gmock_dep],
    override_options: test_options),
    suite: 'unit', protocol: 'gtest')
endif

# Every broker that is on this machine; those that are not are said to be missing. Correctness only:
# it fails when a message is lost, doubled, out of order or changed.
if get_option('companion') and is_variable('martlet_server')
  test('peer-table', peer_table,
    args: ['--nats', '', '--martlet', martlet_server, '--rounds', '1', '--seconds', '0.2',
           '--warmup', '0.1', '--tries', '1',
           '--scenarios', 'pub-16,pubsub-1to1-128,pubsub-1to1-262144,fanout-10-128,pairs-*,open-10k'],
    suite: ['integration', 'rotated'])
endif
