# Whole servers on a simulated system: see docs/internals/simulator.md.
# Fortified calls have other names, and would reach the real system.
if not cxx.compiles('''#include <absl/hash/hash.h>
    #if _FORTIFY_SOURCE
    #error
    #endif
    const void* const absl::hash_internal::MixingHashState::kSeed = &kSeed;''',
    args: ['-O2', '-std=c++23'], dependencies: absl_map_dep, name: 'what the simulator replaces')
  test('simulator', python3, suite: ['integration', 'always'],
    args: [skipped_without, '-U_FORTIFY_SOURCE and an Abseil with MixingHashState::kSeed'])
  subdir_done()
endif

simulator_libc = files('libc/descriptors.cpp', 'libc/files.cpp', 'libc/processes.cpp', 'libc/sockets.cpp',
  'libc/threads.cpp')
simulator_wraps = custom_target('simulator_wraps', input: simulator_libc, output: 'wraps.txt', capture: true,
  command: ['sed', '-n', '/^WRAP(/{s/,.*//;s/WRAP(/--wrap=/p}', '@INPUT@'])
simulator_os = static_library('simulator_os', simulator_libc,
  'os/events.cpp', 'os/file_system.cpp', 'os/heap.cpp', 'os/process.cpp', 'os/scheduler.cpp', 'os/socket.cpp',
  'os/trace.cpp',
  dependencies: [precompiled_dep, fiber_dep], override_options: warm_options + one_block)

# See test_coverage.py, which puts its own libgcov into the build directory.
simulator_coverage = '--coverage' in get_option('cpp_args') ? ['-L.', '-u__gcov_dump'] : []

simulator = executable('simulator', 'accounts.cpp', 'deployment.cpp', 'excuses.cpp', 'faults.cpp', 'main.cpp',
  'node.cpp', 'run.cpp', 'store_files.cpp',
  'clients/connection.cpp', 'clients/message.cpp', 'clients/mqtt_client.cpp', 'clients/nats_client.cpp',
  'inside/assertions.cpp', 'inside/raft_history.cpp', 'inside/rare_states.cpp', 'inside/replica_check.cpp', 'inside/sizes.cpp',
  'model/consumer_model.cpp', 'model/modelled_stream.cpp', 'model/stream_model.cpp',
  'workloads/computed.cpp', 'workloads/model.cpp', 'workloads/rights.cpp', 'workloads/failover.cpp', 'workloads/offload.cpp',
  'workloads/batches.cpp', 'workloads/bulk.cpp', 'workloads/wills.cpp', 'workloads/workloads.cpp',
  'workloads/key_value.cpp', 'workloads/life_cycle.cpp', 'workloads/mqtt.cpp', 'workloads/names.cpp', 'workloads/pub_sub.cpp',
  'workloads/dashboard.cpp', 'workloads/eager.cpp', 'workloads/fast_batches.cpp', 'workloads/moves.cpp',
  'workloads/service.cpp', 'workloads/stores.cpp', 'workloads/folders.cpp', 'workloads/stream.cpp', 'workloads/unsynced.cpp',
  objects: martlet_server.extract_all_objects(recursive: false),
  link_whole: [simulator_os, delivery_lib, shard_lib, jetstream_lib, store_lib],
  # The C++ library is linked in, so that its threads, clocks and files are replaced too.
  link_args: ['-static-libstdc++', '-Wl,--wrap=main,@' + simulator_wraps.full_path(),
              '-Wl,--wrap=_ZN7martlet4base11CheckFailedEPKciS2_',
              '-no-pie', '-Wl,--section-start=hash_seed=0x20000000', simulator_coverage],
  link_depends: simulator_wraps,
  dependencies: [precompiled_dep, server_dep], override_options: cold_options + one_block)

foreach part : ['1/6', '2/6', '3/6', '4/6', '5/6', '6/6']
  test('simulator_' + part[0], python3,
    args: [pytest, files('test_simulator.py'), '--simulator', simulator, '--part', part],
    suite: ['integration', 'always'])
endforeach

test('long-simulator', find_program('sh'),
  args: ['-c', 'exec "$0" --seed "${MARTLET_SEED:-1}" --seconds 3600 --states', simulator],
  suite: 'long', timeout: 4000)
test('long-planted-faults', python3, args: [pytest, files('test_planted_faults.py')], suite: 'long', timeout: 14400)
test('long-coverage', python3, args: [pytest, files('test_coverage.py')], suite: 'long', timeout: 7200)
