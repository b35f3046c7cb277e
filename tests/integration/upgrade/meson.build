# Upgrades in place.
test('upgrade_mesh', python3, args: pytest + files('test_upgraded_member.py'), suite: 'integration', timeout: 600)
