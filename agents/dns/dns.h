// Keeps the cluster's names up to date with its Services, and decides on which address the agent
// answers: that of the Service kube-system/kube-dns, unless that has endpoints. While the bus is
// unavailable the names stay as they are. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agents/dns/kept.h"
#include "agents/dns/zone/zone.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/ports/ports.h"
#include "services/common/host/interface/machine_watch.h"
#include "services/common/host/node/service_watch.h"

namespace kubus::dns {

struct DnsOptions {
  kit::ClientOptions client;
  Kept kept;  // of an earlier run
  // Answers on this address only; "": on none.
  std::function<Status(const std::string& address)> serve;
  // Called some seconds after a change. May be empty.
  std::function<void(Kept)> keep;
  // Gets the argument of Forwarder::set_zones(). May be empty.
  std::function<void(const std::vector<Record>&)> forward = {};
  bool all_ports = false;  // the node's proxy serves Services with containers::kAllPorts
  // How long to wait for the store before answering from `kept`, which may lack the last changes.
  bus::Duration patience = {};
  // Called once, when it has first decided whether to answer. May be empty.
  std::function<void()> started = {};
};

class Dns {
 public:
  Dns(bus::Ports ports, Zone& zone, DnsOptions options);
  ~Dns() { zone_.request_endpoints = nullptr; }
  Dns(const Dns&) = delete;

  // Leaves the Pods of these machines out of the answers for headless Services.
  void on_silence(const agents::Silence& silence);
  // Calls DnsOptions::keep at once, if a change is waiting for it.
  void keep_now();

 private:
  void start_answering();
  void avoid_dead();
  void on_synced();
  void on_settings();
  void set_zones(std::vector<Record> zones);
  void arm();
  void on_turn();
  void request_endpoints(std::function<void()> done);
  void answer_waiting();
  void update(const std::string& service);
  void borrow_address(const std::string& key, const Object& service, std::vector<Record>* records);
  void choose_address(const Object& service);
  void serve();
  void keep_soon();

  bus::Ports ports_;
  Zone& zone_;
  DnsOptions options_;
  kit::Client client_;
  agents::ServiceWatch services_;
  kit::Informer settings_;  // the Services' names never wait for it
  std::vector<Record> zones_;
  std::map<std::string, std::string> lenders_;  // by Service: its containers::kAddressFrom
  std::set<std::string> dirty_;
  agents::Silence silence_;
  bool complete_ = false;                       // the zone has all Services
  std::string wanted_, address_;                // where it should answer, and where it does
  std::string trouble_;                         // why it can't; logged once
  bool widened_ = false;                        // a question has needed all slices
  std::vector<std::function<void()>> waiting_;  // questions, while wait_timer_ runs
  std::unique_ptr<bus::Timer> timer_, start_timer_, serve_timer_, keep_timer_, wait_timer_;
};

}  // namespace kubus::dns
