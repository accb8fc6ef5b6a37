// The store: the cluster's state behind its subjects. program/ gives it files and NATS, tests give
// it memory and the simulator. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <string>

#include "bus/ports/ports.h"
#include "schemas/lib/token/token.h"
#include "services/store/allocator/allocator.h"
#include "services/store/audit/access_log.h"
#include "services/store/auth/authorizer.h"
#include "services/store/executor/executor.h"
#include "services/store/heads/heads.h"
#include "services/store/intake/intake.h"
#include "services/store/maintenance/maintenance.h"
#include "services/store/state/state.h"

namespace kubus::store {

class DefinitionKeeper;
class NodeRanges;

// The options of the same names, as their files have them now.
struct SigningFiles {
  std::string front_proxy_ca, cluster_ca, ca_key, token_public_keys, token_key;
};

struct StoreOptions {
  ClusterName cluster;
  std::string instance = "0";  // its name among several, in the subject of its stats
  StateOptions state;
  QueueLimits queues;
  ExecutorOptions executor;
  MaintenanceOptions maintenance;
  AuditLimits audit;
  AccessOptions accesses = {};
  Ranges ranges;
  std::string cluster_ca;   // PEM; published in every namespace
  std::string ca_key;       // PEM; signs approved CertificateSigningRequests; "" : nobody does
  std::string token_key;    // PEM; signs service account tokens; "" : there are none
  std::string api_address;  // "" or loopback: Service kubernetes gets no endpoint
  int api_port = 6443;
  std::string api_names = {};          // see token::kApiNamesAnnotation
  std::string reserved_address = {};   // which no machine can join with; "" : none
  bool ingress = false;                // whether Kubus' own controller serves Ingresses
  std::string front_proxy_ca = {};     // PEM; published for aggregated servers
  std::string token_public_keys = {};  // PEM; verify tokens; "" : that of token_key
  // Is called every second. The store follows a rotation, but no key that was replaced at once.
  std::function<SigningFiles()> read_signing_files = {};
  // The node on this machine, "" for none: the agents of others need a NodeCredential. nullopt: no
  // agent does.
  std::optional<std::string> own_node = {};
  std::string token_issuer = {};       // in new tokens; "" : token::kIssuer
  bool cloud_provider = false;         // whether one describes the machines of nodes
  bool external_cloud = false;         // whether that is a vendor's cloud controller
  int64_t pod_eviction_seconds = 300;  // of the tolerations that Pods get by default
  // The text of pki/revoked.json. Its revocations count also if the state lacks them.
  std::string revocations = {};
  // The text of pki/ended.json. A restored state loses these credentials before it serves.
  std::string ended_credentials = {};
  // For which a provider's groups count for Subscriptions and Guards after the last login.
  bus::Duration login_groups_time = std::chrono::hours(7 * 24);
};

class Store {
 public:
  // Opens the state and begins to serve, or with a shared journal to follow.
  // Errors: State::open's, and kBadRequest for an invalid
  // range or key.
  static Result<std::unique_ptr<Store>> open(bus::Ports ports, StoreOptions options,
                                             std::unique_ptr<Engine> engine,
                                             std::unique_ptr<Journal> journal);
  Store(const Store&) = delete;

  // Stops taking requests, writes everything to the tables, then calls `done`.
  void close(std::function<void(Status)> done);

  // For a replicated store. A leader runs no request until it has a lease.
  void set_duty(Duty duty);
  Executor& executor() { return *executor_; }
  Intake& intake() { return *intake_; }

  DefinitionKeeper& definition_keeper() { return *definition_keeper_; }
  State& state() { return *state_; }
  const std::string& cluster_ca() const { return options_.cluster_ca; }
  const ExecutorStats& stats() const { return executor_->stats(); }
  const IntakeStats& intake_stats() const { return intake_->stats(); }
  const AccessLog& accesses() const { return accesses_; }
  // As in the table StoreStatistics.
  boost::json::object statistics() const;

 private:
  Store(bus::Ports ports, StoreOptions options, std::unique_ptr<State> state,
        std::unique_ptr<ClusterAllocator> allocator, std::unique_ptr<token::Signer> signer);
  void serve();
  void publish_first_objects();
  // In signing_files.cc. Returns whether something has changed that the store publishes.
  bool follow_signing_files();
  void on_signing_files_timeout();
  // Returns whether any were missing, or needed a repair.
  bool create_first_objects(bool only_missing);
  void restore_first_objects(bus::Duration delay);
  void on_published(const Committed& committed);
  void listen();
  void silence();
  void keep_audit();
  void note_purge(const PurgeQuery& query, const PurgeProgress& progress);
  void answer_stats(const bus::Message& message);

  bus::Ports ports_;
  StoreOptions options_;
  bus::Subjects subjects_;
  std::shared_ptr<Credentials> credentials_;
  Roles roles_;
  std::unique_ptr<Authorizer> authorizer_;
  std::unique_ptr<token::Signer> signer_;
  std::unique_ptr<token::Verifier> verifier_;
  std::unique_ptr<ClusterAllocator> allocator_;
  AuditLog audit_;
  AccessLog accesses_;  // empty while the store follows
  std::unique_ptr<State> state_;
  Replier replier_;
  std::unique_ptr<Intake> intake_;
  std::unique_ptr<Executor> executor_;
  std::unique_ptr<Heads> heads_;
  std::unique_ptr<Maintenance> maintenance_;
  std::shared_ptr<DefinitionKeeper> definition_keeper_;
  std::shared_ptr<NodeRanges> node_ranges_;
  std::unique_ptr<bus::Subscription> stats_subscription_, connections_;
  bool serving_ = false;
  std::unique_ptr<bus::Timer> signing_files_timer_;
  std::unique_ptr<bus::Timer> restore_timer_;  // set while first objects may be missing
};

}  // namespace kubus::store
