#include "services/bridge/majority/alarm.h"

#include <fmt/format.h>

#include <sstream>

#include "bus/kit/requests.h"
#include "bus/member_subjects.h"
#include "schemas/bus/members_generated.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/subscriptions/filter.h"

namespace kubus::bridge {
namespace {

constexpr bus::Duration kAlarmTick = std::chrono::seconds(1);
constexpr bus::Duration kRoundPause = std::chrono::seconds(30);

// Alertmanager ends an alert that isn't repeated.
bool needs_repetition(const Recipient& recipient) {
  return text_in(object_in(recipient.spec, "target"), "type") == "Alertmanager";
}

}  // namespace

MajorityAlarm::MajorityAlarm(bus::Ports ports, kit::Client& client, ClusterNetwork& network,
                             TargetFactory make_target, MajorityAlarmOptions options)
    : ports_(ports),
      client_(client),
      network_(network),
      make_target_(std::move(make_target)),
      options_(std::move(options)),
      watch_(options_.member),
      store_(client),
      statuses_(
          ports.bus.subscribe(bus::member_statuses(client.subjects()),
                              [this](const bus::Message& m) { on_status(m.payload.view()); })) {
  if (options_.source.empty())
    options_.source = cloudevents::source_of(client.options().cluster.value());
  std::istringstream saved(options_.saved);
  saved >> start_ns_;
  for (std::string uid; saved >> uid;) alarmed_.insert(uid);
  on_tick();
}

void MajorityAlarm::save() {
  std::string text =
      alarmed_.empty() ? "" : fmt::format("{} {}\n", start_ns_, fmt::join(alarmed_, " "));
  if (std::exchange(options_.saved, text) != text) options_.save(std::move(text));
}

void MajorityAlarm::on_status(ByteView bytes) {
  if (!flatbuffers::Verifier(bytes.data(), bytes.size()).VerifyBuffer<wire::MemberStatus>()) return;
  const auto* status = flatbuffers::GetRoot<wire::MemberStatus>(bytes.data());
  std::vector<std::string> listed;
  for (const auto* member : Elements(status->members()))
    listed.push_back(string_of(member->name()));
  watch_.on_status(string_of(status->name()), !text_of(status->leader()).empty(),
                   std::move(listed));
}

void MajorityAlarm::on_tick() {
  timer_ = ports_.clock.after(kAlarmTick, [this] { on_tick(); });
  watch_.tick();
  if (pending_ > 0 || watch_.state() == MajorityWatch::State::kUnknown) return;
  if (watch_.state() != reporting_) {
    // An outage that an earlier process has reported keeps its start.
    bool continues = reporting_ == MajorityWatch::State::kUnknown && !alarmed_.empty();
    reporting_ = watch_.state();
    if (is_lost() && !continues) start_ns_ = ports_.clock.wall_ns();
    channels_.clear();
    retries_ = 0;
    next_round_ = ports_.clock.now();
  }
  // With a majority, specs and Secrets can change between two rounds.
  if (!is_lost()) channels_.clear();
  if ((is_lost() || !alarmed_.empty()) && ports_.clock.now() >= next_round_) start_round();
}

void MajorityAlarm::start_round() {
  pending_ = 1;
  failed_ = false;
  auto read_and_send = [this] {
    store_.read_recipients([this](const Result<LastKnown::Recipients>& recipients) {
      if (!recipients) return end_step(recipients.error());
      if (watch_.state() == reporting_) send_to_all(*recipients);
      end_step({});
    });
  };
  if (network_.is_synced()) return read_and_send();
  auto assume = [this, read_and_send](const Result<LastKnown::Objects>& all) {
    if (!all) return end_step(all.error());
    network_.assume(*all, options_.machines);
    read_and_send();
  };
  store_.list(ClusterNetwork::kinds(), lifetime_.bind(assume));
}

void MajorityAlarm::send_to_all(const LastKnown::Recipients& recipients) {
  std::set<std::string> permitted;
  for (const Recipient& recipient : recipients) permitted.emplace(recipient.subscription.uid());
  std::erase_if(channels_, [&](const auto& entry) { return !permitted.contains(entry.first); });
  std::erase_if(alarmed_, [&](const std::string& uid) { return !permitted.contains(uid); });
  Message message =
      watch_.message(client_.options().cluster.value(), start_ns_, ports_.clock.wall_ns());
  for (const Recipient& recipient : recipients) {
    std::string uid(recipient.subscription.uid());
    if (is_lost() ? !channels_[uid].accepted || needs_repetition(recipient)
                  : alarmed_.contains(uid))
      send(recipient, message);
  }
}

void MajorityAlarm::send(const Recipient& recipient, const Message& message) {
  ++pending_;
  std::string uid(recipient.subscription.uid());
  auto done = [this, uid, name = recipient.subscription.key().str()](const Status& sent) {
    if (!sent) return end_step(Error(sent.error().code, name + ": " + sent.error().message));
    channels_[uid].accepted = true;
    if (!is_lost()) alarmed_.erase(uid);
    end_step({});
  };
  std::unique_ptr<TargetSink>& sink = channels_[uid].sink;
  if (!sink) {
    auto made = make_sink(recipient);
    if (!made) return done(made.error());
    sink = *std::move(made);
  }
  // The target may accept it even if its answer is lost.
  if (is_lost()) alarmed_.insert(uid);
  save();
  sink->announce(message, done);
}

Result<std::unique_ptr<TargetSink>> MajorityAlarm::make_sink(const Recipient& recipient) {
  const Object& object = recipient.subscription;
  validation::FieldErrors ignored;  // after a boot, custom kinds are unknown; only Problems matter
  auto filter = subscriptions::parse_filter(recipient.spec, object.ns(), ports_.kinds, &ignored);
  TargetContext context{
      .ports = ports_,
      .client = client_,
      .ns = std::string(object.ns()),
      .name = std::string(object.name()),
      .uid = std::string(object.uid()),
      .filter = filter.events,
      .also = [filter](const kit::EventView& event) { return filter.matches_rest(event); },
      .source = options_.source,
      .explain = flag_in(recipient.spec, "explain"),
      .generation = object.generation(),
      .severity = severity_named(text_in(recipient.spec, "severity"))};
  // The sink repeats the alerts of the last known Problems, which would otherwise end as resolved.
  context.call = [this, repeats = is_lost() && needs_repetition(recipient)](
                     wire::RequestT request, kit::Client::Done<kit::Answer> done) {
    if (!repeats) return done(Error(Code::kUnavailable, "the elected process reports Problems"));
    store_.call(std::move(request), std::move(done));
  };
  return make_target_(std::move(context), value_in(recipient.spec, "target"), recipient.secret);
}

void MajorityAlarm::end_step(const Status& status) {
  save();
  if (!status && !std::exchange(failed_, true))
    ports_.log.warn("the message about the majority isn't sent: " + status.error().message);
  if (--pending_ > 0) return;
  next_round_ = ports_.clock.now() +
                (failed_ ? backoff_delay(kAlarmTick, kRoundPause, retries_++) : kRoundPause);
}

}  // namespace kubus::bridge
