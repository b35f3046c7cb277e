# A sanitizer must be the first library, and needs threads and mappings of its own.
if sanitizer == 'none'
  host_faults = shared_module('host-faults', 'host_faults.cpp', dependencies: dependency('dl'))
  test('host-refusals', python3, args: pytest + [files('test_host_refusals.py')],
    env: {'MARTLET_HOST_FAULTS': host_faults.full_path()}, depends: host_faults,
    suite: ['integration', 'heavy'])
  shared_module('thread-stalls', 'thread_stalls.cpp')
endif
