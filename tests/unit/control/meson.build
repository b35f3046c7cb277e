# Tests of src/control; sources by hand, in alphabetical order.
test('control', executable('control_test',
  ['cluster_port_test.cpp',
   'control_shard_test.cpp',
   'handover_record_test.cpp',
   'handover_test.cpp',
   'lame_duck_test.cpp',
   'links_test.cpp',
   'monitor_port_test.cpp',
   'reload_test.cpp',
   'settings_rollout_test.cpp',
   'watchdog_test.cpp',
   'worker_test.cpp'],
  # Shards and what they say, a directory for logs, files without a disk, a service manager.
  include_directories: include_directories('../shard', '../session', '../base', '../config', '../ops'),
  dependencies: [tests_precompiled_dep, server_dep, fake_kernel_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')
