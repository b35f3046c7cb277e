# libFuzzer targets and the replay of their corpora. The replay runs everywhere, and fuzzes a little
# where libFuzzer is installed. The fuzzers for long runs need clang and -Dfuzzers=true.
fuzz_targets = [
  ['account_claims', resolver_dep],
  ['backup', extras_dep],
  ['block_index', store_dep],
  ['certificate_users', auth_dep],
  ['certificates', transport_dep],
  ['client_parser', proto_dep],
  ['client_session', session_dep],
  ['command_line', ops_dep],
  ['config', config_dep],
  ['connect_info', proto_dep],
  ['cpu_list', base_dep],
  ['fast_batch', jetstream_dep],
  ['frame', store_dep],
  ['gateway_session', [session_dep, gtest_dep]],
  ['gateways', gateway_dep],
  ['handover', [server_dep, fake_kernel_dep, gtest_dep]],
  ['http_request', monitor_dep],
  ['id_chunk', jetstream_dep],
  ['jetstream', jetstream_dep],
  ['jetstream_turns', jetstream_dep],
  ['journal', store_dep],
  ['leaf_credentials', leaf_dep],
  ['leaf_info', leaf_dep],
  ['mapped_block', store_dep],
  ['mesh', cluster_dep],
  ['mesh_import', leaf_dep],
  ['message_log', store_dep],
  ['mqtt_packets', [mqtt_dep, subject_dep]],
  ['mqtt_records', [mqtt_dep, subject_dep]],
  ['mqtt_session', session_dep],
  ['notes', jetstream_dep],
  ['message_parser', proto_dep],
  ['offload', jetstream_dep],
  ['origin_messages', jetstream_dep],
  ['proxy_header', transport_dep],
  ['raft_connection', proto_dep],
  ['raft_frames', raft_dep],
  ['request_headers', session_dep],
  ['response_head', transport_dep],
  ['route_info', proto_dep],
  ['route_parser', proto_dep],
  ['supercluster', jetstream_dep],
  ['s2_block', s2_dep],
  ['s2_reader', s2_dep],
  ['s2_round_trip', s2_dep],
  ['sealed_files', store_dep],
  ['server_info', proto_dep],
  ['store_record', cluster_dep],
  ['system_request', [monitor_dep, ops_dep]],
  ['tls_records', transport_dep],
  ['trace_headers', jetstream_dep],
  ['transform', subject_dep],
  ['url', base_dep],
  ['user_jwt', auth_dep],
  ['websocket_answer', transport_dep],
  ['websocket_frames', transport_dep],
  ['websocket_upgrade', transport_dep],
  ['work_queue', jetstream_dep],
]

if get_option('companion')
  fuzz_targets += [['host_files', tune_dep], ['jetstream_answers', cli_dep]]
endif

# Disks and worlds that unit tests have as well.
fuzz_includes = include_directories('../unit/store', '../unit/jetstream', '../unit/session')

# The library comes with clang, but links into GCC's programs too.
clang = find_program('clang++-22', 'clang++', required: false)
libfuzzer = []
if cxx.get_id() == 'clang' or clang.found()
  foreach suffix : ['', '-' + host_machine.cpu_family()]
    path = run_command(cxx.get_id() == 'clang' ? cxx.cmd_array() : clang,
      '-print-file-name=libclang_rt.fuzzer_no_main@0@.a'.format(suffix), check: false).stdout().strip()
    if path.startswith('/')
      libfuzzer = [path]
    endif
  endforeach
endif
if libfuzzer == []
  test('fuzzing', python3, args: [skipped_without, 'clang-22 and libclang-rt-22-dev'], suite: 'fuzzing')
else
  # It was compiled with an older C++ library, so it must keep its own copies of that library's templates. Ours
  # read the length of a new string, which its inlined constructors leave uninitialized.
  libfuzzer = [custom_target('libfuzzer', input: libfuzzer, output: 'libfuzzer.o',
    command: ['sh', '-c', 'ld -r --force-group-allocation --whole-archive "$0" -o "$1" && ' +
                          'objcopy --wildcard --localize-symbol="_Z*" "$1"', '@INPUT@', '@OUTPUT@'])]
endif

replay_main = static_library('replay_main', 'replay_main.cpp', libfuzzer,
  cpp_args: libfuzzer.length() == 0 ? [] : ['-DMARTLET_HAS_LIBFUZZER'], override_options: test_options)

foreach target : fuzz_targets
  name = target[0]
  replay = executable(name + '_replay',
    name + '_fuzz.cpp', link_with: replay_main,
    include_directories: fuzz_includes,
    dependencies: [tests_precompiled_dep, target[1]], override_options: test_options)
  test('replay-' + name, replay, args: meson.current_source_dir() / 'corpus' / name, suite: 'fuzz')
  if libfuzzer.length() > 0
    test('fuzzing-' + name, python3, args: [files('fuzz_briefly.py'), name, replay], suite: 'fuzzing')
  endif
  if name == 'handover'
    test('handover-format-1', replay, args: meson.current_source_dir() / 'corpus' / 'handover_format_1',
      env: {'HANDOVER_RECORDS_ARE_VALID': '1'}, suite: 'fuzz')
  endif
  if get_option('fuzzers')
    executable(name + '_fuzz', name + '_fuzz.cpp',
      include_directories: fuzz_includes,
      dependencies: target[1],
      link_args: '-fsanitize=fuzzer')
  endif
endforeach
