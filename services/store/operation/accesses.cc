#include "services/store/operation/accesses.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "bus/actors.h"
#include "bus/questions.h"
#include "schemas/bus/audit_generated.h"
#include "schemas/bus/verbs.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "services/common/kinds/backups/user_names.h"
#include "services/store/audit/access_log.h"
#include "services/store/operation/access.h"
#include "services/store/operation/audit.h"

namespace kubus::store {
namespace accesses {
namespace {

using wire::Verb;

constexpr size_t kMaxText = 512, kMaxCommand = 16 << 10, kMaxGroups = 4 << 10, kMaxExtras = 8;

// Components, and Guards, Releases and Subscriptions, which don't show what they read, have no
// records.
bool is_recorded(const Incoming& incoming) {
  if (incoming.delegation || incoming.actor.starts_with(bus::kExplainerPrefix)) return false;
  const bus::ActorInfo* row = bus::find_actor(incoming.actor);
  return incoming.identity() != nullptr || row == nullptr || row->role == bus::Role::kAdmin;
}

bool is_on_secrets(const wire::Operation& op, const schema::Registry& kinds) {
  auto kind = kind_of(op, kinds);
  return kind && *kind != nullptr && (*kind)->builtin_resource() == "secrets";
}

bool is_access(const Incoming& incoming, const wire::Operation& op, const OutcomeData& out,
               Revision first_change, const schema::Registry& kinds) {
  // A JSON patch can copy a value into a field whose error quotes it. Only a patch that was
  // authorized and has found its object has a revision.
  if (out.failure) return op.verb() == Verb::Patch && out.revision && is_on_secrets(op, kinds);
  std::string_view sub = text_of(op.subresource());
  switch (op.verb()) {
    case Verb::Connect:
      return out.command && (sub == "exec" || sub == "attach" || sub == "portforward" ||
                             sub == backups::kUserStream);
    case Verb::Archive:
      return op.with_secrets();
    case Verb::Get:
    case Verb::List:  // also of metadata, since an annotation can repeat the values
      return is_on_secrets(op, kinds);
    // Events have no values. But a gateway names the version when it asks whether a client may
    // watch, and then reads the values with its own rights.
    case Verb::EventsAfter:
    case Verb::Heads:
      return incoming.identity() != nullptr && !text_of(op.api_version()).empty() &&
             is_on_secrets(op, kinds);
    case Verb::DeleteCollection:  // some of them may have been terminating already
      return !out.items.empty() && is_on_secrets(op, kinds);
    case Verb::Update:
    case Verb::Patch:
    case Verb::Apply:
    case Verb::Delete:
      return (incoming.request->dry_run() || out.revision < first_change) && !out.created &&
             is_on_secrets(op, kinds);
    default:
      return false;
  }
}

std::string bounded(const flatbuffers::String* text) {
  return repaired_utf8(utf8_prefix(text_of(text), kMaxText));
}

// Returns the first texts, of up to `room` bytes in all.
template <class Texts>
std::vector<std::string> bounded(const Texts* texts, size_t room, bool* truncated) {
  constexpr size_t kOverhead = 12;  // of a text in a FlatBuffer
  std::vector<std::string> out;
  for (flatbuffers::uoffset_t i = 0; texts != nullptr && i < texts->size(); ++i) {
    std::string_view text = text_of(texts->Get(i));
    out.push_back(repaired_utf8(utf8_prefix(text, room)));
    if (text.size() + kOverhead > room) {
      *truncated |= text.size() > room || i + 1 < texts->size();
      break;
    }
    room -= text.size() + kOverhead;
  }
  return out;
}

std::unique_ptr<wire::IdentityT> bounded(const wire::Identity* identity, bool* truncated) {
  if (identity == nullptr) return nullptr;
  auto out = std::make_unique<wire::IdentityT>();
  out->user = bounded(identity->user());
  out->uid = bounded(identity->uid());
  out->groups = bounded(identity->groups(), kMaxGroups, truncated);
  for (flatbuffers::uoffset_t i = 0; i < flatbuffers::VectorLength(identity->extra()); ++i) {
    if (i == kMaxExtras) break;
    wire::ExtraT& extra = *out->extra.emplace_back(std::make_unique<wire::ExtraT>());
    extra.key = bounded(identity->extra()->Get(i)->key());
    extra.values = bounded(identity->extra()->Get(i)->values(), kMaxText, truncated);
  }
  return out;
}

// The options are those that the kubelet gets, after admission and the choice of a container.
void add_stream(const wire::StreamCommand& command, wire::AccessRecordT* record) {
  const wire::Connect& given = *command.connect();
  record->connect = std::make_unique<wire::ConnectT>();
  wire::ConnectT& out = *record->connect;
  out.container = bounded(command.container());
  if (record->subresource == "exec" || record->subresource == backups::kUserStream)
    out.command = bounded(given.command(), kMaxCommand, &record->truncated);
  out.in = given.in();
  out.out = given.out();
  out.err = given.err();
  out.tty = given.tty();
  out.port = given.port();
}

wire::AccessRecordT record_of(const Incoming& incoming, const wire::Operation& op,
                              const OutcomeData& out) {
  const wire::Request& request = *incoming.request;
  wire::AccessRecordT r;
  r.actor = incoming.actor;
  if (incoming.identity() != nullptr) {
    r.on_behalf_of = bounded(request.on_behalf_of(), &r.truncated);
    r.impersonate = bounded(request.impersonate(), &r.truncated);
  }
  r.source = source_of(request);
  r.request_id = bounded(request.id());
  r.verb = op.verb() == Verb::Heads ? Verb::EventsAfter : op.verb();  // both begin a watch
  r.dry_run = request.dry_run() && wire::is_write(op.verb());
  // A record has only what restricts the answer: other fields could mislead its reader.
  if (op.verb() == Verb::Archive) return r;
  const wire::Lane* lane = r.verb == Verb::EventsAfter ? op.lane() : nullptr;
  r.namespace_ = bounded(lane != nullptr ? lane->namespace_() : op.namespace_());
  if (wire::info(op.verb()).target == wire::Target::kCollection) {
    r.label_selector = bounded(op.label_selector());
    r.field_selector = bounded(op.field_selector());
  } else {
    r.name = bounded(lane != nullptr ? lane->name() : op.name());
  }
  if ((op.verb() == Verb::Get || op.verb() == Verb::List) && reads_past(op))
    r.revision = out.revision.value();
  if (!out.command) return r;
  r.subresource = bounded(op.subresource());
  add_stream(*flatbuffers::GetRoot<wire::StreamCommand>(out.command->bytes.data()), &r);
  return r;
}

}  // namespace
}  // namespace accesses

Error not_recorded(std::string_view why) {
  return {Code::kUnavailable,
          "the audit must record this request (--audit-access), but " + std::string(why)};
}

void record_accesses(Environment& env, const Incoming& incoming, Revision first_change,
                     ReplyData* reply) {
  if (env.accesses == nullptr || !env.accesses->records() || !accesses::is_recorded(incoming))
    return;
  const auto& operations = *incoming.request->operations();
  bool can_add = env.accesses->can_add();
  for (flatbuffers::uoffset_t i = 0; i < reply->outcomes.size(); ++i) {
    const wire::Operation& op = *operations.Get(i);
    const OutcomeData& out = reply->outcomes[i];
    if (!accesses::is_access(incoming, op, out, first_change, env.ports.kinds)) continue;
    if (!can_add) {
      *reply = {reply->id, not_recorded("the store has no majority, or can't write"), {}};
      return;
    }
    wire::AccessRecordT record = accesses::record_of(incoming, op, out);
    record.time = env.ports.clock.wall_ns();
    bool pages = op.verb() == wire::Verb::List || op.verb() == wire::Verb::Archive;
    bool further_page = pages && !text_of(op.continue_token()).empty();
    reply->record = std::max(reply->record, env.accesses->add(std::move(record), further_page));
  }
  if (reply->record != 0) env.state.write_audit();
}

}  // namespace kubus::store
