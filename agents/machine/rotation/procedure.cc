#include "agents/machine/rotation/procedure.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>

#include "agents/machine/join/membership.h"
#include "agents/machine/join/plane_token.h"
#include "agents/machine/members/roster.h"
#include "agents/machine/rotation/dependents.h"
#include "agents/machine/rotation/exchange.h"
#include "agents/machine/rotation/nodes.h"
#include "agents/machine/rotation/steps.h"
#include "agents/machine/session/waiting.h"
#include "agents/machine/upgrade/order.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/token/account.h"
#include "schemas/lib/token/machine.h"
#include "services/common/host/node/node_order.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/bundles.h"

namespace kubus::machine {
namespace {

using MachineNames = std::vector<std::string>;
using KeyReports = std::map<std::string, KeyReport>;

void show_step(const std::string& text) {
  fmt::print("{}\n", text);
  std::fflush(stdout);
}

Result<MachineNames> plane_machines(Session& session) {
  if (!is_replicated(session.layout())) return MachineNames{kOnlyMachine};
  Roster roster(session.host().ports(), session.client().subjects());
  // An election, or a busy machine, may take longer than the roster listens.
  Deadline election(session, std::chrono::seconds(10));
  if (!session.run_until([&] { return roster.leader() != nullptr || election.passed(); }))
    return Error(Code::kTimeout, "interrupted");
  if (roster.leader() == nullptr) return Error(Code::kUnavailable, "the store has no leader");
  MachineNames out;
  for (const ListedMember& member : roster.listed()) out.push_back(member.name);
  return out;
}

// Returns the exchange when all have answered, or the time is over.
Result<std::unique_ptr<KeyExchange>> run_exchange(Session& session, const MachineNames& machines,
                                                  std::optional<Rotation> order,
                                                  std::optional<bus::Duration> timeout) {
  auto out = KeyExchange::start(session.host().ports(), session.client().options().cluster,
                                session.layout(), machines, std::move(order));
  if (!out) return out.error();
  Deadline deadline(session, timeout);
  if (!session.run_until([&] { return (*out)->missing().empty() || deadline.passed(); }))
    return Error(Code::kTimeout, "interrupted");
  return out;
}

class RotationProcedure {
 public:
  RotationProcedure(Session& session, const SigningKey& key, const RotationOptions& options)
      : session_(session), layout_(session.layout()), key_(key), options_(options) {}

  Status rotate() {
    Status s = survey();
    if (s) s = choose_rotation();
    if (s) s = probe_nodes();
    if (!s) return with_prefix("no key was changed: ", s);
    s = introduce();
    if (!s) return with_suffix(s, fmt::format("`kubus rotate {}` continues", key_.word));
    show_step(fmt::format(
        "the old {0} is still accepted; `kubus rotate drop-old {1}` lists what depends on it",
        key_.name, key_.word));
    return {};
  }

  Status drop() {
    Status s = survey();
    if (s) s = find_rotation();
    if (s) s = probe_nodes();
    if (s) s = list_dependents();
    if (!s) return with_prefix("no key was changed: ", s);
    s = wait_for_pods();
    if (s) s = retire();
    if (s) return s;
    return with_suffix(s, fmt::format("`kubus rotate drop-old {} --yes` continues", key_.word));
  }

 private:
  using enum RotationPhase;

  static Error with_prefix(const std::string& text, const Status& s) {
    return Error(s.error().code, text + s.error().message);
  }
  static Error with_suffix(const Status& s, const std::string& text) {
    return Error(s.error().code, s.error().message + "\n  " + text);
  }
  bool is_authority() const { return &key_ == &kAuthority; }
  int64_t now() const { return session_.host().ports().clock.wall_seconds(); }

  // Sends the order, if any, to all machines of the control plane, and keeps their reports.
  Status ask(std::optional<Rotation> order, std::optional<bus::Duration> timeout) {
    auto machines = plane_machines(session_);
    if (!machines) return machines.error();
    members_ = *std::move(machines);
    auto exchange = run_exchange(session_, members_, std::move(order), timeout);
    if (!exchange) return exchange.error();
    if (std::string name = (*exchange)->missing(); !name.empty()) {
      return Error(
          Code::kUnavailable,
          fmt::format("{} doesn't answer. If it has older programs, run `kubus upgrade`{}", name,
                      name == kOnlyMachine
                          ? "; else read logs/users.log"
                          : "; if it is off, start it, or remove it with `kubus node "
                            "remove " +
                                name + " --lost`"));
    }
    reports_ = (*exchange)->reports();
    for (const auto& [name, report] : reports_) {
      if (!report.error.empty()) return Error(Code::kConflict, name + ": " + report.error);
    }
    return {};
  }

  Status survey() {
    constexpr bus::Duration kFirstAnswerWithin = std::chrono::seconds(15);
    Status s = ask({}, std::min(options_.timeout.value_or(kFirstAnswerWithin), kFirstAnswerWithin));
    if (!s) return s;
    auto nodes = joined_nodes(session_, members_);
    if (!nodes) return nodes.error();
    joined_ = *std::move(nodes);
    return {};
  }

  // While the old key signs, a command on another machine can put its new key in place of this one.
  Status check_no_rival() {
    if (Status s = ask({}, options_.timeout); !s) return s;
    for (const auto& [name, report] : reports_) {
      const Rotation& theirs = report.keys.at(&key_).rotation;
      if (theirs.phase != kNone && theirs.new_public != rotation_.new_public)
        return Error(Code::kConflict, "`kubus rotate` was also started on another machine");
    }
    return {};
  }

  // Only the programs of a node can show that they take part: a release has several builds.
  Status probe_nodes() {
    auto absent = order_nodes(session_, agents::kRenewCertificateOrder, joined_, options_.timeout);
    if (!absent && !is_being_replaced(layout_, kAuthority))
      withdraw_order(session_, agents::kRenewCertificateOrder, joined_);
    if (!absent) return absent.error();
    absent_ = *std::move(absent);
    return {};
  }

  // Continues this machine's rotation, or creates one.
  Status choose_rotation() {
    auto own = read_rotation(layout_, key_);
    if (own && own->phase == kNone) own = create_rotation(layout_, key_, now());
    if (!own) return own.error();
    rotation_ = *std::move(own);
    for (const auto& [name, report] : reports_) {
      const auto& [signer, theirs] = report.keys.at(&key_);
      if (theirs.phase == kDropped) {
        return Error(Code::kConflict,
                     fmt::format("the previous rotation isn't finished; run `kubus rotate drop-old "
                                 "{} --yes`",
                                 key_.word));
      }
      if (theirs.phase > kTrusted && theirs.new_public != rotation_.new_public)
        return Error(Code::kConflict, name + " has begun a rotation; run the command there");
      if (theirs.phase <= kTrusted && signer != pki::key_hash(rotation_.old_public))
        return Error(Code::kConflict, fmt::format("{} has another {}; {}", name, key_.name,
                                                  "`kubus doctor` names the remedy"));
    }
    return {};
  }

  // Takes the rotation that has come furthest.
  Status find_rotation() {
    for (const auto& [name, report] : reports_) {
      const Rotation& theirs = report.keys.at(&key_).rotation;
      if (theirs.phase > rotation_.phase) rotation_ = theirs;
    }
    if (rotation_.phase == kNone) {
      return Error(Code::kNotFound,
                   fmt::format("there is no old {}; `kubus rotate {}` replaces the present one",
                               key_.name, key_.word));
    }
    for (const auto& [name, report] : reports_) {
      const auto& [signer, theirs] = report.keys.at(&key_);
      if ((theirs.phase == kNone || theirs.phase >= kOverlap) &&
          signer == pki::key_hash(rotation_.new_public))
        continue;
      return Error(Code::kConflict,
                   fmt::format("{} hasn't finished the rotation; run `kubus rotate {}` first", name,
                               key_.word));
    }
    return {};
  }

  Status list_dependents() {
    if (!is_authority()) {
      auto waiting = nodes_with_old_tokens();
      if (!waiting) return waiting.error();
      absent_ = *std::move(waiting);
    }
    auto text = describe_dependents(session_, rotation_, absent_);
    if (!text) return text.error();
    show_step(fmt::format("Dropping the old {} breaks the following.\n{}", key_.name, *text));
    return options_.confirmed ? Status()
                              : Error(Code::kBadRequest, "add --yes to drop the old one");
  }

  Result<MachineNames> nodes_with_old_tokens() {
    auto page = session_.list_all(*node_key("").kind, "", "", "");
    if (!page) return page.error();
    MachineNames out;
    for (const Object& node : page->items) {
      if (node.annotation(agents::kRenewTokensOrder)) out.emplace_back(node.name());
    }
    return out;
  }

  // Kubernetes' client libraries read their token again once a minute.
  Status wait_for_pods() {
    constexpr int64_t kRereadSeconds = 65;
    int64_t left = std::min(rotation_.since + kRereadSeconds - now(), kRereadSeconds);
    if (is_authority() || options_.at_once || rotation_.phase == kDropped || left <= 0) return {};
    show_step(fmt::format("waiting {} s for Pods to read their new tokens; --now doesn't", left));
    return session_.run_for(std::chrono::seconds(left)) ? Status()
                                                        : Error(Code::kTimeout, "interrupted");
  }

  Status introduce() {
    Status s = enter(kTrusted);
    if (s && is_authority()) s = update_nodes();
    if (s) s = check_no_rival();
    if (!s) return s;
    show_step(
        fmt::format("the new {} is trusted: {}", key_.name, pki::key_hash(rotation_.new_public)));
    s = publish_cross_certificate(rotation_.cross_certificate);
    if (s) s = enter(kSigning);
    if (!s) return s;
    show_step(fmt::format("the new {} signs", key_.name));
    s = update_nodes();
    if (s) s = update_secrets("");
    if (!s) return s;
    show_step(is_authority() ? "machines have new certificates, and " + layout_.kubeconfig() +
                                   " has a new one too"
                             : "Pods and Secrets have new tokens");
    if (!absent_.empty()) {
      show_step(fmt::format("nodes that aren't Ready catch up when they return: {}",
                            fmt::join(absent_, ", ")));
    }
    rotation_.since = now();
    return enter(kOverlap);
  }

  Status retire() {
    // Servers check their open connections once a second.
    constexpr auto kConnectionsEndWithin = std::chrono::milliseconds(1500);
    Status s = enter(kDropped);
    if (s && is_authority()) s = update_nodes();
    if (s) s = publish_cross_certificate("");
    if (s) s = update_secrets(is_authority() ? "" : token::kPreviousToken);
    if (s && !session_.run_for(kConnectionsEndWithin)) s = Error(Code::kTimeout, "interrupted");
    if (s) s = enter(kNone);
    if (!s) return s;
    show_step(fmt::format("the old {} is dropped; restores need `kubus backup save-keys` again",
                          key_.name));
    return {};
  }

  // Returns when all machines of the control plane are in the phase, and the store with them.
  Status enter(RotationPhase phase) {
    if (Status s = delete_plane_tokens(session_); !s) return s;
    Rotation order = phase == kTrusted ? rotation_ : rotation_.without_secrets();
    order.phase = phase;
    Status s = ask(std::move(order), options_.timeout);
    return s ? await_store(phase != kTrusted) : s;
  }

  // The store publishes the CAs once it uses them. That of the front proxy follows the key of
  // service accounts. `in_order`: the same one must sign as on this machine.
  Status await_store(bool in_order) {
    constexpr auto kAskStoreEvery = std::chrono::milliseconds(100);
    constexpr int kTriesPerSurvey = 30;
    ObjectKey map = authority_map();
    if (!is_authority()) map = {map.kind, "kube-system", "extension-apiserver-authentication"};
    MachineNames wanted = pki::key_hashes(
        read_or_empty(layout_.pki(is_authority() ? "ca.crt" : "front-proxy-ca.crt")));
    Deadline deadline(session_, options_.timeout);
    int tries = 0;
    do {
      if (Status s = ++tries % kTriesPerSurvey == 0 ? check_no_rival() : Status(); !s) return s;
      auto found = session_.get(map);
      if (!found) continue;
      boost::json::value value = codec::to_value(found->kind(), found->bytes());
      MachineNames published = pki::key_hashes(text_in(
          object_in(value, "data"), is_authority() ? "ca.crt" : "requestheader-client-ca-file"));
      if (in_order ? published == wanted : std::ranges::is_permutation(published, wanted))
        return {};
    } while (pause(session_, kAskStoreEvery, deadline));
    if (session_.interrupted()) return Error(Code::kTimeout, "interrupted");
    return Error(Code::kTimeout,
                 "the store doesn't update " + map.str() +
                     "; read logs/store.log, and check that no webhook or quota refuses that");
  }

  Status publish_cross_certificate(const std::string& certificate) {
    if (!is_authority()) return {};
    return set_annotation(session_, authority_map(), token::kCrossCertificate, certificate);
  }

  // Machines of the control plane have renewed their certificates with the phase.
  Status update_nodes() {
    auto nodes = joined_nodes(session_, is_authority() ? members_ : MachineNames());
    auto plane = read_control_plane(layout_);
    auto config = read_config(layout_);
    if (!nodes || !plane || !config)
      return !nodes ? nodes.error() : !plane ? plane.error() : config.error();
    // It has no NodeCredential, and may have been removed.
    std::string first = *plane ? (*plane)->first_node : config->node;
    if (!is_authority() && !first.empty() && std::ranges::count(*nodes, first) == 0 &&
        (!*plane || std::ranges::count(members_, first) != 0))
      nodes->push_back(first);
    auto absent = order_nodes(
        session_, is_authority() ? agents::kRenewCertificateOrder : agents::kRenewTokensOrder,
        *nodes, options_.timeout);
    if (!absent) return absent.error();
    absent_ = *std::move(absent);
    return {};
  }

  // With any change the store gives a Secret the present CAs, and a token of the key that signs.
  Status update_secrets(std::string_view annotation_to_remove) {
    auto page = list_token_secrets(session_);
    if (!page) return page.error();
    for (const Object& secret : page->items) {
      Status s;
      if (!annotation_to_remove.empty()) {
        s = set_annotation(session_, secret.key(), annotation_to_remove, "");
      } else if (auto answer = session_.call(kit::merge_patch_request(secret.key(), "{}", {}));
                 !answer && answer.error().code != Code::kNotFound) {
        s = answer.error();
      }
      if (s) continue;
      Code code = s.error().code;
      if (code == Code::kTimeout || code == Code::kUnavailable) return s;
      // A policy in one namespace must not keep a leaked key valid.
      fmt::print(stderr, "Warning: {} wasn't updated: {}\n", secret.key().str(), s.error().message);
    }
    return {};
  }

  Session& session_;
  const Layout& layout_;
  const SigningKey& key_;
  const RotationOptions& options_;
  Rotation rotation_;
  KeyReports reports_;
  MachineNames members_, joined_;
  MachineNames absent_;  // the nodes that haven't carried out their last order
};

}  // namespace

Status rotate_key(Session& session, const SigningKey& key, const RotationOptions& options) {
  return RotationProcedure(session, key, options).rotate();
}

Status drop_old_key(Session& session, const SigningKey& key, const RotationOptions& options) {
  return RotationProcedure(session, key, options).drop();
}

std::vector<Finding> find_other_keys(Session& session) {
  std::vector<Finding> out;
  auto list = read_machine_list(session.layout());
  if (!list) return out;
  MachineNames names;
  for (const PlaneMachine& machine : list->machines) names.push_back(machine.name);
  // Machines that are silent are reported elsewhere.
  auto exchange = run_exchange(session, names, {}, std::chrono::seconds(1));
  if (!exchange) return out;
  for (const auto& [name, report] : (*exchange)->reports()) {
    for (const SigningKey* key : kSigningKeys) {
      const auto& [signer, rotation] = report.keys.at(key);
      if (is_being_replaced(session.layout(), *key)) continue;
      if (rotation.phase != RotationPhase::kNone) {
        out.push_back({fmt::format("{} hasn't finished a rotation of the {}", name, key->name),
                       "`kubus status` there names the command that continues"});
      } else if (signer != hash_of_signer(session.layout(), *key)) {
        out.push_back({fmt::format("{} has another {} than this machine", name, key->name),
                       key == &kAccountKey
                           ? "copy pki/sa.key and pki/sa.pub to the machine with the wrong one, "
                             "and run `kubus up --restart` there"
                           : "remove the machine with the wrong one with `kubus node remove`, "
                             "and join it again"});
      }
    }
  }
  return out;
}

}  // namespace kubus::machine
