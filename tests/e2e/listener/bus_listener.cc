// Verifies each message of a bus against the table of its subject, until SIGTERM. Prints
// "seen TABLE" once for each table, and "WRONG SUBJECT: REASON". For each write of a component it
// prints "write json|table ACTOR RESOURCE/SUBRESOURCE".
//
// usage: bus-listener URL CHECKOUT
#include <flatbuffers/idl.h>
#include <flatbuffers/reflection.h>

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <set>

#include "bus/actors.h"
#include "bus/host/host.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"

namespace kubus {
namespace {

// In place of a table: a message without content, and one from or to an outside program.
constexpr std::string_view kSignal = "signal", kOutside = "outside";

struct Rule {
  std::string_view subject, table, answer = {};
};
constexpr auto kRules = std::to_array<Rule>({
    {"api.>", "wire.Request", "wire.Replies"},
    {"event.>", "wire.Event"},
    {"head.>", "wire.Head"},
    {"node.*.event.>", "wire.Event"},
    {"node.*.command.*", "wire.StreamCommand"},
    {"heartbeat.node.*", "wire.NodeHeartbeat"},
    {"heartbeat.balancer.*", "reports.BalancerHeartbeat"},
    {"heartbeat.replay.clock", "reports.ReplayClock"},
    {"control", "reports.ReplayCommand", "reports.ReplayState"},
    {"end", kSignal},
    {"leader", kSignal},
    {"member.returned", kSignal},
    {"member.status.*", "wire.MemberStatus"},
    {"member.command", "wire.MemberCommand"},
    {"member.inbox.*.log", "wire.RaftMessage"},
    {"member.inbox.*.tables-request", "wire.TablesRequest"},
    {"member.inbox.*.tables", "wire.TablesPage"},
    {"member.inbox.*.read", "wire.PassedRead"},
    {"machine.list", "wire.MachineList"},
    {"machine.status", "wire.MachineStatus"},
    {"machine.keys", "wire.KeyFile"},
    {"machine.rotation.*", "wire.RotationMessage"},
    {"admission.*", "wire.AdmissionRequest", "wire.AdmissionResponse"},
    {"webhook._", kSignal, "wire.WebhookResult"},
    {"webhook.*", "wire.WebhookCall", "wire.WebhookResult"},
    {"question.*._._", "reports.Query", "reports.GatewayName"},
    {"question.*.*.diagnosis", "reports.DiagnosisQuestion", "reports.Diagnosis"},
    {"question.*.*.plan", "reports.PlanQuestion", "reports.PlanAnswer"},
    {"question.*.*.test-requests", "reports.TestOrder", "reports.TestAnswer"},
    {"tests.search", "reports.Query", "reports.TestAgent"},
    {"tests.order.*", "reports.TestOrder", "reports.TestAnswer"},
    {"tests.recall", "wire.Recall", "wire.RecalledFigures"},
    {"rehearsal.*.question.*", "wire.RehearsalQuestion"},
    {"rehearsal.*.answer", "wire.RehearsalAnswer"},
    {"calls.*.*", "wire.CallFigures"},
    {"requests.>", "wire.RequestFigures"},
    {"stats.metrics.*", "wire.Scrape", "wire.Metrics"},
    {"stats.kubelet.*", "reports.Query", "reports.Usage"},
    {"stats.store.*", "reports.Query", "reports.StoreStatistics"},
    {"stats.bridge.*", "reports.Query", "reports.BridgeStatistics"},
    {"stats.aggregated.metrics", "reports.MetricsQuery", "reports.MetricsAnswer"},
    {"provider.>", kOutside, kOutside},
    {"cloudevents.>", kOutside},
    {"subscription.>", kOutside},
});

class Listener {
 public:
  explicit Listener(const std::string& checkout) {
    std::string folder = checkout + "/schemas", all;
    for (const auto& file : std::filesystem::directory_iterator(folder + "/bus")) {
      if (file.path().extension() == ".fbs")
        all += "include \"bus/" + file.path().filename().string() + "\";\n";
    }
    std::array<const char*, 2> paths{folder.c_str(), nullptr};
    KUBUS_CHECK(parser_.Parse(all.c_str(), paths.data(), "all.fbs"));
    parser_.Serialize();
    schema_ = reflection::GetSchema(parser_.builder_.GetBufferPointer());
    for (const Rule& rule : kRules) {
      for (std::string_view name : {rule.table, rule.answer})
        KUBUS_CHECK(name.find('.') == name.npos || table_named(name) != nullptr);
    }
    std::ifstream allowed(checkout + "/tests/tidy/bus_json.txt");
    // Current programs don't set the fields of the last section.
    for (std::string line; std::getline(allowed, line) && !line.starts_with("# Only");)
      json_fields_.insert(line);
  }

  void check(const std::string& subject, const std::string& reply, const Buffer& message) {
    if (subject.starts_with("$SYS.")) return;  // the server's own reports, as of a refused login
    std::string_view rest = subject;
    take_until(&rest, '.');
    if (take_until(&rest, '.') == "replay") take_until(&rest, '.');
    Rule rule = rest.starts_with("reply.") ? rule_of_answer(subject, message) : rule_of(rest);
    if (!reply.empty()) answers_[reply] = rule.answer;
    std::string wrong = fault_in(rule.table, message);
    std::string line =
        wrong.empty() ? "seen " + std::string(rule.table) : "WRONG " + subject + ": " + wrong;
    if (printed_.insert(line).second) std::cout << line << '\n' << std::flush;
    if (wrong.empty() && take_until(&rest, '.') == "api")
      print_writes(take_until(&rest, '.'), message);
  }

 private:
  static void print_writes(std::string_view actor, const Buffer& message) {
    if (bus::find_actor(actor) == nullptr || bus::is_person(actor)) return;
    for (const auto* op : *flatbuffers::GetRoot<wire::Request>(message.data())->operations()) {
      if (op->verb() < wire::Verb::Create || op->verb() > wire::Verb::DeleteCollection) continue;
      std::cout << "write " << (op->patch() != nullptr ? "json " : "table ") << actor << ' '
                << text_of(op->resource()) << '/' << text_of(op->subresource()) << '\n'
                << std::flush;
    }
  }

  static Rule rule_of(std::string_view subject) {
    if (subject.starts_with("question.user:")) return {"", kOutside, kOutside};
    for (const Rule& rule : kRules) {
      if (bus::Pattern::given(std::string(rule.subject)).matches(subject)) return rule;
    }
    return {};
  }

  // A request can precede the listener's start, or take a slower route than its answer. Then the
  // table of any answer is accepted.
  Rule rule_of_answer(const std::string& subject, const Buffer& message) const {
    if (auto known = answers_.find(subject); known != answers_.end()) return {"", known->second};
    for (const Rule& rule : kRules) {
      if (rule.answer != kOutside && fault_in(rule.answer, message).empty())
        return {"", rule.answer};
    }
    return {};
  }

  const reflection::Object* table_named(std::string_view name) const {
    return schema_->objects()->LookupByKey(("kubus." + std::string(name)).c_str());
  }

  // Returns "" if the message is right.
  std::string fault_in(std::string_view name, const Buffer& message) const {
    constexpr size_t kSmallestTable = 12;
    if (name.empty()) return "bus_listener.cc has no table for this subject";
    if (name == kOutside || (name == kSignal && message.empty())) return "";
    const reflection::Object* type = table_named(name);
    if (type == nullptr || message.size() < kSmallestTable ||
        !flatbuffers::Verify(*schema_, *type, message.data(), message.size()))
      return "it is no " + std::string(name);
    return json_in(*type, *flatbuffers::GetAnyRoot(message.data()));
  }

  std::string json_in(const reflection::Object& type, const flatbuffers::Table& table) const {
    std::string out, prefix = type.name()->str() + ".";
    prefix.erase(0, type.name()->str().rfind('.') + 1);
    for (const reflection::Field* field : *type.fields()) {
      std::string name = prefix + field->name()->str();
      if (!table.CheckField(field->offset()) || json_fields_.contains(name)) continue;
      auto base = field->type()->base_type(), element = field->type()->element();
      if (base == reflection::String || element == reflection::UByte) {
        auto text = table.GetPointer<const flatbuffers::String*>(field->offset())->string_view();
        boost::system::error_code malformed;
        if (boost::json::parse(text, malformed).is_structured()) out += name + " holds JSON text. ";
      }
      if (base != reflection::Obj && element != reflection::Obj) continue;
      const reflection::Object& inner = *schema_->objects()->Get(field->type()->index());
      if (inner.is_struct()) continue;
      if (base == reflection::Obj) {
        out += json_in(inner, *flatbuffers::GetFieldT(table, *field));
        continue;
      }
      const auto* items =
          flatbuffers::GetFieldV<flatbuffers::Offset<flatbuffers::Table>>(table, *field);
      for (const auto* item : *items) out += json_in(inner, *item);
    }
    return out;
  }

  flatbuffers::Parser parser_;
  const reflection::Schema* schema_ = nullptr;
  std::set<std::string> json_fields_, printed_;
  std::map<std::string, std::string_view> answers_;  // tables, by reply subject
};

}  // namespace
}  // namespace kubus

int main(int argc, char** argv) {
  using namespace kubus;
  KUBUS_CHECK(argc == 3);
  Listener listener(argv[2]);
  bus::HostOptions options{.component = "bus-listener"};
  options.credentials.servers = {argv[1]};
  bus::Host host(options);
  auto all = host.ports().bus.subscribe(bus::Pattern::given(">"), [&](const bus::Message& m) {
    ByteView bytes = m.payload.view();
    listener.check(m.subject, m.reply, Buffer(bytes.begin(), bytes.end()));
  });
  return host.run();
}
