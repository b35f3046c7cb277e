# Clusters on both sides of the links, under faults. Each cluster has both backends.
if is_variable('martlet_server') and has_replication
  linked_clusters = pytest + [files('test_linked_clusters.py')]
  # The sanitizers leave the mixes with nats-server to the release build.
  test('linked-clusters', python3, args: linked_clusters + (sanitizer == 'none' ? [] : ['-k', 'MMM-MMM']),
    suite: 'integration', priority: 1)
  if sanitizer == 'none'
    test('long-linked-clusters', python3, args: linked_clusters + ['--full'], env: {'MARTLET_STRICT': '1'},
      suite: 'long', is_parallel: false, timeout: 7200)
  endif
endif
