#include "cli/history/event_printer.h"

#include <boost/json.hpp>
#include <cstdio>

#include "cli/command/machine.h"
#include "schemas/bus/event_generated.h"
#include "services/common/cloudevents/cloudevents.h"
#include "services/common/inquiry/event_text.h"
#include "services/common/inquiry/fields.h"

namespace kubus::cli {
namespace {

constexpr size_t kMaxShownBytes = 64 << 20;

constexpr int kTries = 6;

}  // namespace

EventPrinter::EventPrinter(Session& session, Output output)
    : session_(session),
      output_(output),
      source_(cloudevents::source_of(session.client().options().cluster.value())),
      previous_(kMaxShownBytes) {}

Result<EventPrinter::Output> EventPrinter::output_of(const std::string& word) {
  if (word == "diff") return Output::kDiff;
  if (word == "line") return Output::kLine;
  if (word == "json") return Output::kJson;
  if (word == "cloudevents") return Output::kCloudEvents;
  return Error(Code::kBadRequest, "-o must be diff, line, json or cloudevents");
}

std::string EventPrinter::text_of(const kit::EventView& event) {
  if (output_ == Output::kJson) return boost::json::serialize(event_json(event, true)) + "\n";
  if (output_ == Output::kCloudEvents) return cloudevents::encode(event, source_) + "\n";
  return event_line(event) + "\n";
}

Status EventPrinter::print(const kit::EventView& event) {
  std::string text = text_of(event);
  auto object = output_ == Output::kDiff ? event.object() : std::nullopt;
  if (object) {
    auto was = before(event);
    if (!was) return was.error();
    if (event->type() == wire::EventType::Modified)
      text += *was ? difference(*was, *object) : "        (the previous values were pruned)\n";
  }
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
  if (std::ferror(stdout)) return Error(Code::kUnavailable, "standard output is closed");
  return {};
}

Result<Object> EventPrinter::before(const kit::EventView& event) {
  for (int tries = kTries; tries > 0; --tries) {
    auto was = previous_.advance(session_, event);
    if (was || session_.interrupted()) return was;
  }
  return Object();
}

}  // namespace kubus::cli
