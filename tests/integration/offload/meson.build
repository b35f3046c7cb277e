# Streams with a bucket. Only offload-s3 needs MinIO (tools/install-minio).
if is_variable('martlet_server') and is_variable('data_cli')
  foreach backend : cluster_backends
    foreach name : has_replication ? ['single', 'replicas', 'folders'] : ['single']
      test('offload-' + name + '-' + backend, python3,
        args: pytest + ['--martlet', data_cli, '--backends', backend, files('test_offload_' + name + '.py')],
        suite: ['integration'] + (name == 'single' ? [] : ['heavy']), priority: 1)
    endforeach
  endforeach
  if sanitizer == 'none'
    test('offload-s3', python3, args: pytest + ['--martlet', data_cli, files('test_offload_s3.py')], suite: 'interop')
  endif
  foreach name : has_replication ? ['aws', 'slow'] : ['aws']
    test('offload-' + name, python3, args: pytest + ['--martlet', data_cli, files('test_offload_' + name + '.py')],
      suite: 'integration', priority: 1)
  endforeach
endif
