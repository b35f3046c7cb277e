# JetStream across accounts, and with accounts from JWTs.
if is_variable('martlet_server')
  test('stream-accounts', python3,
    args: pytest + files('test_external_origins.py', 'test_imported_api.py', 'test_resolved_accounts.py'),
    suite: 'integration')
  foreach name : ['api_answers', 'follower_consumers']
    test(name, python3, args: pytest + files('test_' + name + '.py'), suite: 'integration')
  endforeach
  if has_replication
    test('stream-accounts-in-clusters', python3, args: pytest + files('test_in_clusters.py'),
      suite: 'integration')
    foreach name : ['account_hints', 'mirror_reads', 'new_leaders']
      test(name, python3, args: pytest + files('test_' + name + '.py'), suite: 'integration')
    endforeach
  endif
endif
