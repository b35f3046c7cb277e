test('restricted-user', python3, args: pytest + [files('test_restricted_user.py')], suite: 'integration')
test('kept-denials', python3, args: pytest + [files('test_kept_denials.py')], suite: 'integration')
stored_reads = pytest + files('test_stored_reads.py')
test('stored-reads', python3, suite: 'integration',
  args: stored_reads + ['-m', 'not reference'] + (has_replication ? [] : ['-k', 'not each_member']))
if sanitizer == 'none'
  test('stored-reads-mixed', python3, args: stored_reads + ['-m', 'reference'], suite: 'interop')
endif
