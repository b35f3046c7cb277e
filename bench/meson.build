# Micro-benchmarks (Google Benchmark). Whole servers are measured by `martlet bench`.
# `meson test -C build --benchmark` runs them; they measure, and never fail by a number.
benchmark_dep = dependency('benchmark', include_type: 'system')

foreach bench : [
  # file, suite, what it links
  ['index_bench', 'index', subject_dep],
  ['index_memory_bench', 'index', delivery_dep],
  ['message_writer_bench', 'serializer', delivery_dep],
  ['client_parser_bench', 'parser', proto_dep],
  ['route_parser_bench', 'parser', proto_dep],
  ['byte_ring_bench', 'rings', base_dep],
  ['s2_bench', 's2', s2_dep],
]
  benchmark(bench[0], executable(bench[0], bench[0] + '.cpp',
    dependencies: [bench[2], benchmark_dep, threads_dep]),
    suite: bench[1], timeout: 300)
endforeach

floor_relay = executable('floor-relay', 'floor_relay.cpp')
stream_floor = executable('stream-floor', 'stream_floor.cpp', dependencies: threads_dep)
executable('slow-device', 'streams/slow_device.cpp', build_by_default: false,
  dependencies: dependency('fuse3', required: false, disabler: true, include_type: 'system'))
executable('mqtt-load', 'mqtt/mqtt_load.cpp', build_by_default: false)
executable('work-queue-load', 'streams/work_queue_load.cpp',
  dependencies: [precompiled_dep, client_dep], build_by_default: false)
if get_option('companion') and get_option('tests')
  test('floor-relay', python3,
    args: pytest + [files('../tests/integration/test_floor_relay.py')],
    env: {'FLOOR_RELAY': floor_relay.full_path(), 'MARTLET': martlet_cli.full_path()},
    depends: [floor_relay, martlet_cli], suite: 'integration')
endif
if get_option('tests')
  test('bench-driver', python3,
    args: pytest + [files('../tests/integration/test_bench_driver.py')],
    suite: 'integration')
endif

subdir('shards')
subdir('soak')
