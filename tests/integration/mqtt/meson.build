# MQTT, with a raw client.
if is_variable('martlet_server')
  mqtt_pytest = pytest + ['--backends', ','.join(cluster_backends)]
  foreach name : ['accounts', 'bad_input', 'leaves', 'logins', 'messages', 'ports', 'retained', 'sessions',
                  'subscriptions', 'upgrades', 'version_5', 'ways']
    test('mqtt-' + name.replace('_', '-'), python3, suite: 'integration',
      args: mqtt_pytest + files('test_' + name + '.py'))
  endforeach
  test('mqtt-session-model', python3, suite: 'integration',
    args: mqtt_pytest + (has_replication ? [] : ['-k', 'not leader']) + files('test_session_model.py'))
  foreach part : has_replication ? ['1', '2'] : []
    test('mqtt-clusters-' + part, python3, suite: 'integration', priority: 1,
      args: mqtt_pytest + ['--part', part + '/2', files('test_clusters.py')])
  endforeach
endif
