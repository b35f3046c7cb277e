foreach name, cases : {'': 'not cluster'} + (has_replication ? {'-clusters': 'cluster'} : {})
  parts = name == '' ? ['1', '2', '3', '4'] : ['1', '2', '3', '4', '5', '6', '7', '8']
  foreach part : parts
    test('saved-stores' + name + '-' + part, python3,
      args: pytest + ['-k', cases, '--part', '@0@/@1@'.format(part, parts.length()), files('test_saved_stores.py')],
      suite: ['integration', 'always'])
  endforeach
endforeach
test('message-ids', python3, args: pytest + [files('test_message_ids.py')], suite: 'integration')
test('old-blocks', python3, args: pytest + [files('test_old_blocks.py')], suite: 'integration')
test('offline-streams', python3, args: pytest + [files('test_offline_streams.py')], suite: 'integration')
test('stalled-streams', python3, args: pytest + [files('test_stalled_streams.py')], suite: 'integration')
test('encoding', python3,
  args: pytest + [files('test_compression.py', 'test_encryption.py', 'test_secure_delete.py')] +
        (get_option('companion') ? ['--martlet', martlet_cli] : []),
  suite: ['integration', 'heavy'])

# A sanitizer must be the first library, and needs descriptors of its own.
if sanitizer == 'none'
  test('memory-limit', python3, args: pytest + [files('test_memory_limit.py')], suite: 'integration')
  file_faults = shared_module('file-faults', 'file_faults.cpp', dependencies: dependency('dl'))
  test('file-faults', python3,
    args: pytest + [files('test_file_faults.py', 'test_store_descriptors.py')],
    env: {'MARTLET_FILE_FAULTS': file_faults.full_path()}, depends: file_faults,
    suite: 'integration', priority: 1)
endif

if sanitizer == 'none'
  test('long-real-power-cuts', python3,
    args: pytest + ['--full', files('test_real_power_cuts.py')] + (has_replication ? [] : ['-k', 'alone']),
    suite: 'long', is_parallel: false, timeout: 7200)
  if has_replication
    test('long-unsynced-power-cuts', python3, args: pytest + ['--full', files('test_unsynced_power_cuts.py')],
      suite: 'long', is_parallel: false, timeout: 3600)
    test('long-real-write-path', python3, args: pytest + ['--full', files('test_real_write_path.py')],
      suite: 'long', is_parallel: false, timeout: 3600)
  endif
endif

if is_variable('forgetful_disk')
  test('hung-disk', python3, args: pytest + [files('test_hung_disk.py')],
    env: {'MARTLET_FORGETFUL_DISK': forgetful_disk.full_path()}, depends: forgetful_disk,
    suite: 'integration')
endif
