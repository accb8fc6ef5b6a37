#include "services/bridge/sinks/standby_text.h"

#include <fmt/format.h>

#include <utility>

#include "schemas/lib/codec/scalars.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/inquiry/standby_copies.h"

namespace kubus::bridge {
namespace {

constexpr size_t kMaxNamedClaims = 10;

bool is_for(const Message& m, diagnosis::Reason reason) {
  return m.reason == diagnosis::name_of(reason);
}

Sentence failover_story(const Object& object) {
  const moves::Move move(object);
  // The copy's time is rounded down.
  const int64_t last_lost = move.copy.time + standbys::kLeaseSeconds + 1;
  Sentence out;
  const char* separator = ". ";
  for (const moves::Volume& one : move.volumes)
    out.words(std::exchange(separator, ", ")).value("pvc/" + one.claim);
  out.words(" went from ").value(move.source).words(" to ").value(move.target);
  out.words(fmt::format(". The writes between {} and {} are lost",
                        codec::format_time(move.copy.time), codec::format_time(last_lost)));
  out.words(". To read them once ").value(move.source).words(" is back with its disk, run ");
  out.value(inquiry::clone_command(move, object.ns()));
  return out;
}

// An obstacle on the standby would also stop the command.
void add_remedy(const standbys::Standby& standby, bool needs_force, int64_t now_ns, Sentence* out) {
  if (inquiry::is_blocked_by_obstacle(standby))
    return void(out->words(". Remove that obstacle, and it fails over by itself"));
  if (!standby.state.obstacle.empty())
    out->words(". First remove this obstacle: ").prose(standby.state.obstacle);
  out->words(". To continue on ").value(standby.target);
  out->words(" with a copy that is " + inquiry::age_of_copy(standby.state, now_ns) + ", run ");
  out->value(inquiry::failover_command(standby.source, needs_force));
}

}  // namespace

void add_standbys(const std::vector<Object>& all, const TargetContext& context, Message* m) {
  Sentence& out = m->sentence;
  auto is_visible = [&](const Object& object) {
    return context.sees_problems_in && context.sees_problems_in(object.ns());
  };
  auto name_claim = [&](const Object& object) -> Sentence& {
    if (!is_visible(object)) return out.words("a claim");
    return out.value("pvc/" + object.key().name).words(" in ").value(object.ns());
  };
  for (const bool by_itself : {true, false}) {
    size_t count = 0;
    for (const Object& object : all) {
      const standbys::Standby standby(object);
      if (standby.source != m->name || !standby.state.has_copy() ||
          inquiry::fails_over_by_itself(standby) != by_itself || ++count > kMaxNamedClaims)
        continue;
      if (by_itself) {
        out.words(count == 1 ? ". If it stays down, " : "; ");
        name_claim(object).words(" fails over to ").value(standby.target).words(" by itself");
        continue;
      }
      if (count == 1)
        out.words(". If it stays down, run ").value(inquiry::failover_command(m->name, false));
      out.words(count == 1 ? ". The standby of " : "; the standby of ");
      name_claim(object).words(" is " +
                               inquiry::age_of_copy(standby.state, context.ports.clock.wall_ns()));
      const std::string& reason = standby.state.automatic.message;
      if (!reason.empty() && is_visible(object))
        out.words(" (no automatic failover now: ").prose(reason).words(")");
    }
    if (count > kMaxNamedClaims) out.words(fmt::format("; and {} more", count - kMaxNamedClaims));
  }
}

std::optional<ObjectKey> storage_witness_of(const Message& m) {
  using enum diagnosis::Reason;
  if (m.type != Message::Type::kOpened) return std::nullopt;
  if (is_for(m, kFailedOver)) return ObjectKey{&moves::kind(), m.ns, m.name};
  if (!is_for(m, kFailoverNeeded) && !is_for(m, kStandbyAtRisk)) return std::nullopt;
  return ObjectKey{&standbys::kind(), m.ns, m.name};
}

void add_storage_details(const Object& witness, int64_t now_ns, Message* m) {
  if (witness.kind() == moves::kind())
    return void(m->sentence.insert_before(kDetailsWords, failover_story(witness)));
  const standbys::Standby standby(witness);
  Sentence more;
  if (const standbys::AutomaticState& automatic = standby.state.automatic;
      !automatic.message.empty())
    more.words(fmt::format(". Its automatic failover is {}: ", name_of(automatic.state)))
        .prose(automatic.message);
  // A message that has waited may find the next VolumeStandby, which has no copy yet.
  if (is_for(*m, diagnosis::Reason::kFailoverNeeded) && standby.state.has_copy())
    add_remedy(standby, !m->impact.starts_with(diagnosis::kSourceIsDown), now_ns, &more);
  m->sentence.insert_before(kDetailsWords, more);
}

}  // namespace kubus::bridge
