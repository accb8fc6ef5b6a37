#include "agents/machine/bus_users/keeper.h"

#include "agents/machine/state/known_nodes.h"
#include "agents/machine/state/needs.h"
#include "schemas/access/v1/access_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/balancing/node_addresses.h"
#include "services/common/kinds/nodes/cloud_controller.h"
#include "services/common/kinds/storage/provisioning.h"

namespace kubus::machine {
namespace {

// Collects changes to reload the bus server once; also delays deletions, so it is short.
constexpr auto kCollectFor = std::chrono::milliseconds(10);
constexpr auto kRetryAfter = std::chrono::seconds(1);

KnownUser known(const Object& object) {
  KnownUser out{.name = std::string(object.name()), .password_hash = "", .may = {}};
  const auto* spec = object.as<access::v1::User>()->spec();
  if (spec == nullptr) return out;
  if (spec->password_hash() != nullptr) out.password_hash = spec->password_hash()->str();
  if (spec->may() != nullptr) {
    for (const auto* right : *spec->may()) out.may.push_back(right->str());
  }
  return out;
}

KnownNode known_node(const Object& object) {
  const auto* spec = object.as<access::v1::NodeCredential>()->spec();
  if (spec == nullptr) return {.name = std::string(object.name()), .password_hash = ""};
  return {std::string(object.name()), std::string(text_of(spec->password_hash())),
          spec->ingress().value_or(false),
          std::string(object.annotation(bus::kKeysAnnotation).value_or(""))};
}

// Returns whether the file changed.
template <class T>
Result<bool> update(Disk& disk, const Layout& layout, const T& now,
                    Result<T> (*read)(const Layout&),
                    Status (*write)(const Layout&, const T&, Disk&)) {
  auto before = read(layout);
  if (before && *before == now) return false;
  Status s = write(layout, now, disk);
  return s ? Result<bool>(true) : s.error();
}

}  // namespace

UserKeeper::UserKeeper(bus::Ports ports, kit::Client& client, Disk& disk, Layout layout,
                       std::function<void()> on_written)
    : ports_(ports),
      disk_(disk),
      layout_(std::move(layout)),
      on_written_(std::move(on_written)),
      users_(ports, client, {.kind = &schema::builtin_kind("kubus.io", "users")}),
      nodes_(ports, client, {.kind = &schema::builtin_kind("kubus.io", "nodecredentials")}),
      queues_(ports, client, {.kind = &schema::builtin_kind("kubus.io", "queues")}),
      classes_(ports, client, {.kind = &schema::builtin_kind("storage.k8s.io", "storageclasses")}),
      volumes_(ports, client,
               {.kind = &schema::builtin_kind("", "persistentvolumes"),
                .label_selector = std::string(storage::kCloudVolume)}),
      subscriptions_(ports, client, {.kind = &schema::builtin_kind("kubus.io", "subscriptions")}),
      services_(ports, client, {.kind = &schema::builtin_kind("", "services")}),
      tickets_(
          ports, client, [this] { return obstacle_to_tickets(layout_); },
          [this] { on_nodes_changed(); }) {
  nodes_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
  nodes_.on_synced([this] { on_progress(); });
  nodes_.on_progress([this] { tickets_.follow(nodes_.position()); });
  nodes_.start();
  services_.on_change([this](const kit::Informer::Change& c) {
    if (balancing::is_relevant(c.before) || balancing::is_relevant(c.now)) on_progress();
  });
  services_.on_synced([this] { on_progress(); });
  services_.start();
  for (kit::Informer* informer : {&users_, &queues_, &classes_, &volumes_, &subscriptions_}) {
    informer->on_progress([this] { on_progress(); });
    informer->start();
  }
}

void UserKeeper::hand_over() {
  if (!tickets_.rules()) return;
  tickets_.end_all();
  if (auto written = update_nodes(); !written) ports_.log.error(written.error().message);
}

void UserKeeper::on_progress() {
  if (users_.synced() && nodes_.synced() && !soon_)
    soon_ = ports_.clock.after(kCollectFor, [this] { write(); });
}

// A machine that joins with tickets changes no file, and neither does the report of its release.
void UserKeeper::on_node(const kit::Informer::Change& change) {
  if (!change.now || change.now.terminating() ||
      (change.before ? known_node(change.before) != known_node(change.now)
                     : !tickets_.spare_listing(std::string(change.now.name()))))
    on_nodes_changed();
}

void UserKeeper::on_nodes_changed() {
  nodes_changed_ = true;
  on_progress();
}

// Returns whether a file changed.
Result<bool> UserKeeper::update_nodes() {
  if (!nodes_changed_) return false;
  std::vector<KnownNode> nodes;
  for (const auto& [key, object] : nodes_.all()) {
    if (!object.terminating() && !tickets_.spare_listing(key.second))
      nodes.push_back(known_node(object));
  }
  auto new_rules = update(disk_, layout_, tickets_.rules(), read_ticket_rules, write_ticket_rules);
  if (!new_rules) return new_rules;
  auto new_nodes = update(disk_, layout_, nodes, read_known_nodes, write_known_nodes);
  if (!new_nodes) return new_nodes;
  nodes_changed_ = false;
  return *new_rules || *new_nodes;
}

// Returns whether the file changed.
Result<bool> UserKeeper::update_needs() {
  for (const auto& [key, user] : users_.all()) {
    const std::string mark = bus_provider_mark(layout_);
    if (!is_among(known(user).may, cloud_controller::kBusRight) || exists(mark)) continue;
    if (Status s = disk_.write(mark, "", kSecretMode); !s) return s.error();
  }
  if (!queues_.synced() || !classes_.synced() || !volumes_.synced()) return false;
  Needs needs{.queues = !queues_.all().empty(), .volumes = !volumes_.all().empty()};
  for (const auto& [key, c] : classes_.all())
    needs.volumes |=
        text_of(c.as<storage::v1::StorageClass>()->provisioner()) == storage::kNfsProvisioner;
  // During an upgrade, the store can be one without this kind.
  Needs before = read_needs(layout_);
  needs.subscriptions =
      subscriptions_.synced() ? !subscriptions_.all().empty() : before.subscriptions;
  needs.balancers = !services_.synced() && before.balancers;
  needs.node_addresses = !services_.synced() && before.node_addresses;
  for (const auto& [key, service] : services_.all()) {
    needs.balancers |= balancing::is_balancer(service);
    needs.node_addresses |= balancing::has_condition(service);
  }
  if (needs == before) return false;
  Status s = write_needs(layout_, needs, disk_);
  return s ? Result<bool>(true) : s.error();
}

void UserKeeper::write() {
  soon_.reset();
  std::vector<KnownUser> users;
  for (const auto& [key, object] : users_.all()) {
    if (!object.terminating()) users.push_back(known(object));
  }
  auto new_users = update(disk_, layout_, users, read_known_users, write_known_users);
  auto new_nodes = update_nodes();
  auto new_needs = update_needs();
  if (!new_users || !new_nodes || !new_needs) {
    ports_.log.error((!new_users ? new_users : !new_nodes ? new_nodes : new_needs).error().message);
    started_ = false;  // the other files may have changed
    soon_ = ports_.clock.after(kRetryAfter, [this] { write(); });
    return;
  }
  if (*new_users || *new_nodes) {
    ports_.log.info("the bus has " + std::to_string(users.size()) + " external users and " +
                    std::to_string(nodes_.all().size()) + " machines that joined");
  }
  if (*new_users || *new_nodes || *new_needs || !started_) on_written_();
  started_ = true;
}

}  // namespace kubus::machine
