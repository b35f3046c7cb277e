# JetStream across links.
if is_variable('martlet_server')
  test('leaves-streams', python3, args: pytest + files('test_domains_over_links.py'),
    suite: 'integration')
  test('leaves-acks', python3, args: pytest + files('test_acks_over_links.py'), suite: 'integration')
  if has_replication
    test('leaves-streams-in-clusters', python3, args: pytest + files('test_linked_stream_clusters.py'),
      suite: 'integration')
  endif
endif
