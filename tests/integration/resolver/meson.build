# Account JWTs and the resolvers.
foreach name : ['accepted_jwts', 'directory_resolvers', 'memory_and_url_resolvers', 'resolver_sync']
  test(name, python3, args: pytest + [files('test_' + name + '.py')], suite: 'integration')
endforeach
