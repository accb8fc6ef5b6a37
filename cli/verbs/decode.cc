#include <unistd.h>

#include <boost/json.hpp>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "bus/nats/nats_bus.h"
#include "cli/command/session.h"
#include "cli/objects/resources.h"
#include "cli/output/payload.h"
#include "cli/output/pretty_json.h"

namespace kubus::cli::verb_decode {
namespace {

namespace json = boost::json;

void declare(Options* options) {
  options->flag("hex", "Standard input is hexadecimal");
  options->flag("base64", "Standard input is base64");
  options->text("as", "FORM",
                "event, head, request, replies, command or text (default: derived from the subject "
                "or the payload)");
  options->text("kind", "KIND", "Kind of the objects in replies");
  options->flag("with-secrets", "Show the content of Secrets in requests and replies");
  options->text("subscribe", "SUBJECT",
                "Decode messages on this subject, which may have wildcards, until Ctrl-C");
  options->number("count", "N", "With --subscribe: exit after N messages; 0: never", 0)
      .range(0, INT64_MAX);
  options->text("output,o", "FORMAT", "json, or line (an object per line)", "json");
}

Result<Buffer> standard_input() {
  Buffer out;
  uint8_t block[64 * 1024];
  for (;;) {
    ssize_t n = ::read(STDIN_FILENO, block, sizeof block);
    if (n == 0) return out;
    if (n < 0 && errno == EINTR) continue;
    if (n < 0)
      return Error(Code::kBadRequest,
                   std::string("cannot read standard input: ") + std::strerror(errno));
    out.insert(out.end(), block, block + n);
  }
}

Status configure(const Invocation& call, PayloadReader* reader, std::optional<Form>* form) {
  if (std::string word = call.options.text("as"); !word.empty()) {
    auto parsed = parse_form(word);
    if (!parsed) return parsed.error();
    *form = *parsed;
  }
  if (std::string word = call.options.text("kind"); !word.empty()) {
    auto kind = kind_named(word, kinds_for(call, word));
    if (!kind) return kind.error();
    reader->assume_kind(*kind);
  }
  return {};
}

Status decode_input(const Invocation& call, PayloadReader* reader, std::optional<Form> form) {
  bool hex = call.options.flag("hex"), base64 = call.options.flag("base64");
  if (hex && base64) return Error(Code::kBadRequest, "--hex can't be combined with --base64");
  auto given = standard_input();
  if (!given) return given.error();
  auto payload = bytes_of(as_text(*given), hex ? "hex" : base64 ? "base64" : "");
  if (!payload) return payload.error();
  if (!form && !call.words.empty()) form = form_of(call.words[0]);
  auto out = reader->read(form, *payload);
  if (!out) return out.error();
  bool line = call.options.text("output") == "line";
  std::printf("%s\n", (line ? json::serialize(*out) : pretty_json(*out)).c_str());
  return {};
}

Status decode_live(const Invocation& call, PayloadReader* reader, std::optional<Form> form) {
  auto session = open_session(call);
  if (!session) return session.error();
  std::string subject = call.options.text("subscribe");
  const std::string& prefix = (*session)->client().subjects().prefix();
  if (!subject.starts_with(prefix.substr(0, prefix.find('.') + 1))) subject = prefix + subject;
  int64_t left = call.options.number("count");
  bool ended = false;
  auto refused = std::make_shared<bool>(false);
  if (auto* nats = dynamic_cast<bus::NatsBus*>(&(*session)->host().ports().bus))
    nats->on_refusal([refused](const std::string&) { *refused = true; });
  auto subscription = (*session)->host().ports().bus.subscribe(
      bus::Pattern::given(subject), [&](const bus::Message& m) {
        if (ended) return;
        json::object line{{"subject", m.subject}};
        if (!m.reply.empty()) line["reply"] = m.reply;
        auto out = reader->read(form ? form : form_of(m.subject), m.payload.view());
        if (!out) {
          line["error"] = out.error().message;
        } else {
          for (auto& member : *out) line[member.key()] = std::move(member.value());
        }
        std::printf("%s\n", json::serialize(line).c_str());
        std::fflush(stdout);
        ended = std::ferror(stdout) != 0 || (left > 0 && --left == 0);
      });
  (*session)->run_until([&] { return ended || *refused; });
  if (!*refused) return {};
  return Error(Code::kForbidden, "the bus refused the subscription to " + subject +
                                     ", which includes subjects that you may not read; try "
                                     "'event.>', 'head.>' or 'heartbeat.>'");
}

Status run(const Invocation& call) {
  PayloadReader reader(call.options.flag("with-secrets"), call.kinds);
  std::optional<Form> form;
  if (Status s = configure(call, &reader, &form); !s) return s;
  if (call.words.size() > 1)
    return Error(Code::kBadRequest, "name at most one subject; the payload is standard input");
  bool live = !call.options.text("subscribe").empty();
  return live ? decode_live(call, &reader, form) : decode_input(call, &reader, form);
}

}  // namespace

extern const Verb kVerb{
    .name = "decode",
    .group = VerbGroup::kIntegration,
    .summary = "Decode messages of the bus to JSON",
    .usage = {"decode [SUBJECT] <PAYLOAD", "decode --subscribe SUBJECT [options]"},
    .examples = {{"nats sub --raw --count 1 'kubus.default.event.>' | kubus decode"},
                 {"kubus decode --base64 kubus.default.head.cluster <dump"},
                 {"kubus decode --hex --as replies --kind pods <dump"},
                 {"kubus decode --subscribe 'event._.pods.>'", "below the cluster's prefix"},
                 {"kubus decode --subscribe 'head.>' --count 10"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_decode
