# Streams with a bucket. Only the last program needs MinIO (tools/install-minio).
if is_variable('martlet_server') and is_variable('data_cli')
  foreach backend : cluster_backends
    foreach name : has_replication ? ['single', 'replicas'] : ['single']
      test('offload-' + name + '-' + backend, python3,
        args: pytest + ['--martlet', data_cli, '--backends', backend, files('test_offload_' + name + '.py')],
        suite: 'integration', priority: 1)
    endforeach
  endforeach
  if sanitizer == 'none'
    test('offload-s3', python3, args: pytest + ['--martlet', data_cli, files('test_offload_s3.py')], suite: 'interop')
  endif
endif
