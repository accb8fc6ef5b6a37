optimize_less() # it reads from strangers
component(proxy_health SRCS health/server.cc DEPS kubus_bus_host kubus_proxy_rules)
optimize_least()
find_library(KUBUS_NFTABLES_LIBRARY nftables REQUIRED)
component(proxy_rules SRCS free_ports.cc rules.cc ranges.cc proxy.cc rule_writer.cc steering.cc conntrack/resets.cc conntrack/stale.cc nft/elements.cc nft/table.cc
  iptables/chains.cc iptables/frame.cc ipvs/servers.cc refused/refusals.cc refused/report.cc
  TESTS iptables/chains_test.cc proxy_test.cc steering_test.cc
  DEPS kubus_balancing kubus_bus kubus_bus_kit kubus_codec kubus_interface kubus_node kubus_node_settings kubus_object kubus_pods kubus_schema_api kubus_sockets fmt::fmt
  TEST_DEPS kubus_bus_kit_testing)
pkg_check_modules(LIBNL REQUIRED IMPORTED_TARGET libnl-3.0 libnl-genl-3.0)
component(proxy_policy
  SRCS policy/address_sets.cc policy/enforcer.cc policy/holders.cc policy/isolation.cc policy/ruleset.cc
  TESTS policy/enforcer_test.cc policy/ruleset_test.cc
  DEPS kubus_bus_kit kubus_object kubus_pods kubus_policy kubus_proxy_rules kubus_schema_api fmt::fmt
  TEST_DEPS kubus_bus_kit_testing)
add_subdirectory(balancer)
component(proxy_firewall SRCS firewall/filter.cc firewall/firewalld.cc firewall/openings.cc firewall/placement.cc firewall/pod_nat.cc
  DEPS kubus_os kubus_proxy_rules fmt::fmt)
component(proxy
  SRCS host.cc kept.cc mode.cc pod_fence.cc iptables/iptables.cc ipvs/draining.cc ipvs/ipvs.cc ipvs/messages.cc conntrack/flows.cc nft/localnet.cc nft/monitor.cc nft/nftables.cc policy/policies.cc
    firewall/kernel.cc firewall/upkeep.cc refused/dry_run.cc
  MAIN main.cc TESTS conformance_test.cc conntrack/resets_test.cc firewall/firewall_test.cc health/server_test.cc ipvs/ipvs_test.cc nft/nftables_test.cc testing/network.cc
  DEPS kubus_interface kubus_node kubus_proxy_balancer kubus_proxy_firewall kubus_proxy_health kubus_proxy_policy kubus_proxy_rules kubus_bus_host kubus_image PkgConfig::LIBNL ${KUBUS_NFTABLES_LIBRARY}
  TEST_DEPS kubus_bus_kit_testing)
