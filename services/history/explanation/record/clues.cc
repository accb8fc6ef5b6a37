#include "services/history/explanation/record/clues.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/image/containerd_errors.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::explanation {
namespace {

// clang-format off
constexpr const char* kFailureWords[] = {
    "error", "fatal", "fail", "panic", "exception", "invalid", "can't", "cannot", "could not",
    "unable", "bad ", "not found", "no such", "missing", "denied", "refused", "unknown",
    "unrecognized", "unsupported", "unexpected", "not set", "required", "must ", "timed out",
    "forbidden", "emerg", "illegal", "not implemented", "not supported", "not a ", "requires",
    "out of ", "too ", "exceed", "wrong", "abort"};
// Texts of the C library, of Go and of busybox.
constexpr const char* kUnreachableWords[] = {
    "connection refused", "econnrefused", "timed out", "i/o timeout", "no route to host",
    "unreachable", "bad address", "no such host", "name resolution", "service not known",
    "connection reset", "dial tcp", "deadline exceeded"};
constexpr const char* kRejectedWords[] = {"unauthorized", "forbidden", "authentication",
    "authorization", "access denied", "password", "x509", "certificate verify"};
constexpr std::string_view kBeforeStatus[] = {"http", "error", "status", "status code"};
// The names that runtimes of languages have for mistakes.
constexpr const char* kLoadingWords[] = {"importerror", "modulenotfound", "cannot find module",
    "classnotfound", "noclassdeffound", "exec format error", "loading shared librar"};
constexpr const char* kBugWords[] = {"nil pointer", "nullpointer", "segmentation", "keyerror",
    "typeerror", "nameerror", "attributeerror", "indexerror", "referenceerror", "by zero"};
// Structured logs quote these, whatever the error is.
constexpr std::string_view kLevels[] = {"error", "warn", "warning", "fatal", "true", "false"};
constexpr const char* kDiskWords[] = {"no space left", "disk quota exceeded", "input/output error", "the node was low on",
                                      "the node had condition"};
constexpr const char* kRuntimeWords[] = {
    "cgroup", "iptables", "nftables", "sandbox", "cni ", "network plugin", "containerd.sock",
    "/containerd/", "kernel", "start shim",
    "snapshot", "overlay", "cannot allocate memory", "resource temporarily unavailable",
    "too many open files", "hostpath", "fork/exec", "ttrpc", "deadline exceeded"};
// A supervisor ends with these, whatever has failed.
constexpr const char* kClosingWords[] = {"exited with", "shutting down", "failed to boot"};
constexpr const char* kSuccessWords[] = {"success"};
constexpr const char* kRefusedWords[] = {"refused"};
constexpr const char* kSchemeOfServiceVariables = "tcp://";
constexpr const char* kCrowdedWords[] = {"too many clients", "too many connections",
    "connection slots", "max number of clients"};
constexpr const char* kLookupWords[] = {"no such host", "lookup ", "name resolution"};
constexpr const char* kLateWords[] = {"timeout", "timed out", "deadline"};
constexpr char kBeforeHost[] = "//", kBeforeLookup[] = "lookup ", kExecProbe[] = "Probe.exec";
constexpr char kBeforeClient[] = "client: ";  // in the errors of nginx
// clang-format on

Symptom symptom_of_setup(const diagnosis::Finding& finding) {
  const std::string& message = finding.message;
  if (message.empty() || message == diagnosis::kNotStarted || message == diagnosis::kBeingCreated)
    return Symptom::kWaiting;
  if (finding.missing || has_any(message, containerd_error::kExec) ||
      has_any(message, containerd_error::kNotExecutable) ||
      has_any(message, containerd_error::kMemoryTooLow))
    return Symptom::kOther;
  return has_any(message, kRuntimeWords) || has_any(message, kDiskWords) ? Symptom::kMachine
                                                                         : Symptom::kOther;
}

// Returns the first status from 400 on that a text reports, as in "502 Bad Gateway"; 0 if there is
// none.
int http_status_in(std::string_view text) {
  constexpr size_t kDigits = 3;
  for (size_t at = text.find_first_of("45"); at != text.npos;
       at = text.find_first_of("45", at + 1)) {
    std::string_view rest = text.substr(at, kDigits + 2);
    if (std::min(rest.find_first_not_of("0123456789"), rest.size()) != kDigits) continue;
    if (at > 0 && text[at - 1] != ' ' && text[at - 1] != '=') continue;
    constexpr size_t kContext = 16;
    size_t from = at - std::min(at, kContext);
    std::string before = to_lower(trimmed(text.substr(from, at - from), " :="));
    if ((rest.find(' ') == kDigits && std::isupper(static_cast<unsigned char>(rest.back()))) ||
        std::ranges::any_of(kBeforeStatus, [&](auto words) { return before.ends_with(words); }))
      return parse_integer<int>(rest.substr(0, kDigits)).value_or(0);
  }
  return 0;
}

// Whether the line goes on with the error before it, and names its place or quotes the input.
bool continues_error(std::string_view line) {
  std::string_view text = trimmed(line);
  bool frame = text.starts_with("at ") || text.starts_with("File \"");
  return text.starts_with(">>>") || (!frame && !numbers_after(text, "line ").empty());
}

// Whether the line has the message of an error that is printed as indented JSON, as crun does.
bool is_json_message(std::string_view line) {
  std::string_view text = trimmed(line);
  return text.starts_with("\"msg\":") || text.starts_with("\"message\":");
}

bool has_letter(std::string_view word) {
  return std::ranges::any_of(word, [](unsigned char c) { return std::isalpha(c); });
}

// Returns the words that occur in at least `times` lines that belong to no error.
std::set<std::string> routine_words_in(std::string_view output, std::string_view errors,
                                       int times) {
  std::map<std::string, int> counts;
  std::set<std::string> out;
  for (std::string_view line : split_text(output, '\n')) {
    if (line.starts_with(' ') || has_any(line, kFailureWords) || has_phrase(errors, line)) continue;
    for (const std::string& word : words_of(line)) {
      if (++counts[word] == times) out.insert(word);
    }
  }
  return out;
}

// Probes connect to the Pod itself. Only a probe's command can fail at a peer.
bool is_about_own_port(const diagnosis::Finding& finding) {
  if (!finding.pod || !has_phrase(finding.message, phrase::kProbeFailed)) return false;
  constexpr const char* kLocal[] = {"127.0.0.1", "localhost"};
  return has_any(finding.message, kLocal) ||
         mentions(finding.message, finding.pod.field("status.podIP").value_or("")) ||
         std::ranges::none_of(inquiry::fields_of(finding.pod), [](const auto& field) {
           return has_phrase(field.first, kExecProbe);
         });
}

bool lacks_image(const diagnosis::Finding& finding) {
  return has_any(containerd_error::without_names(finding.message),
                 containerd_error::kImageMissing) ||
         (finding.pod &&
          std::ranges::any_of(inquiry::fields_of(finding.pod), [](const auto& field) {
            return field.second == "ErrImageNeverPull" || field.second == "InvalidImageName";
          }));
}

int port_after(std::string_view text, const std::string& host) {
  for (const char* between : {":", "', port=", " port ", "\", port ", "), port "}) {
    std::vector<size_t> numbers = numbers_after(text, host + between);
    if (!numbers.empty() && numbers[0] <= UINT16_MAX) return static_cast<int>(numbers[0]);
  }
  return 0;
}

}  // namespace

bool is_distinctive(std::string_view word) {
  constexpr size_t kMinLength = 4;
  auto is_hump = [](unsigned char a, unsigned char b) {
    return std::islower(a) && std::isupper(b);
  };
  return word.size() >= kMinLength && has_letter(word) &&
         (word.find_first_of("0123456789_./") != word.npos ||
          std::ranges::adjacent_find(word, is_hump) != word.end());
}

bool is_quoted_in(std::string_view text, std::string_view word) {
  return std::ranges::any_of(std::array{'\'', '"', '`'}, [&](char quote) {
    return has_phrase(text, fmt::format("{0}{1}{0}", quote, word));
  });
}

bool is_host_in(std::string_view text, const std::string& word) {
  if (!has_letter(word)) return ip::parse_address(word) && mentions(text, word);
  return mentions(text, kBeforeHost + word) ||
         (mentions(text, word) && port_after(text, word) != 0);
}

Naming naming_of(std::string_view errors, const std::string& word, const std::string& key) {
  constexpr size_t kPortDigits = 4, kMinPart = 3;
  if (!mentions(errors, word) || std::ranges::count(kLevels, to_lower(word)) > 0)
    return Naming::kNone;
  if (is_distinctive(word) || is_host_in(errors, word)) return Naming::kExact;
  bool quoted = is_quoted_in(errors, word), number = !has_letter(word);
  if (number && word.size() >= kPortDigits && has_phrase(errors, ':' + word)) return Naming::kExact;
  std::string lower = to_lower(errors), name = to_lower(key),
              last = name.substr(name.rfind('_') + 1);
  if (last.size() < kMinPart || last == to_lower(word))
    return quoted ? Naming::kLoose : Naming::kNone;
  if (quoted ? mentions(lower, last) : number && mentions(lower, last + " " + word))
    return Naming::kExact;
  return quoted || (!number && mentions(lower, name)) ? Naming::kLoose : Naming::kNone;
}

boost::json::array containers_of(const Object& holder) {
  boost::json::object spec = references::pod_spec_of(holder.kind(), json_of(holder));
  boost::json::array out = array_in(spec, "containers");
  for (const auto& one : array_in(spec, "initContainers")) out.push_back(one);
  return out;
}

std::map<std::string, std::string> unrecorded_mounts_of(const Object& pod) {
  boost::json::object spec = object_in(json_of(pod), "spec");
  std::map<std::string, std::string> claims, out;
  for (const auto& volume : array_in(spec, "volumes")) {
    for (const char* source : {"hostPath", "persistentVolumeClaim", "nfs"}) {
      if (!value_in(volume, source).is_null())
        claims[string_in(volume, "name")] = text_in(object_in(volume, source), "claimName");
    }
  }
  for (const auto& container : array_in(spec, "containers")) {
    for (const auto& mount : array_in(container, "volumeMounts")) {
      auto claim = claims.find(string_in(mount, "name"));
      if (claim != claims.end()) out[string_in(mount, "mountPath")] = claim->second;
    }
  }
  return out;
}

std::vector<size_t> numbers_after(std::string_view text, std::string_view words) {
  std::vector<size_t> out;
  for (size_t at = text.find(words); at != text.npos; at = text.find(words, at + 1)) {
    std::string_view rest = text.substr(at + words.size());
    if (auto number = parse_integer<size_t>(rest.substr(0, rest.find_first_not_of("0123456789"))))
      out.push_back(*number);
  }
  return out;
}

// Programs also print their settings when they start, log the requests that they serve, and indent
// their usage and stack traces.
std::string failure_lines(std::string_view output) {
  constexpr size_t kMaxFailures = 3, kMaxInspected = 10, kLastWords = 2;
  constexpr const char* kAccessLog[] = {"] \"get ", "] \"head ", "] \"post ", "] code "};
  std::vector<std::string_view> lines = split_text(output, '\n');
  std::erase_if(lines, [&](std::string_view line) {
    bool indented = line.starts_with('\t') || line.starts_with("  ");
    bool is_remark = line.starts_with('(') && line.ends_with(')');
    return line.empty() || (indented && !continues_error(line) && !is_json_message(line)) ||
           is_remark || to_lower(line).starts_with("starting ") || has_any(line, kAccessLog);
  });
  auto closes = [](std::string_view line) { return has_any(line, kClosingWords); };
  auto explains = [&](std::string_view line) {
    return has_any(line, kFailureWords) && !closes(line);
  };
  if (std::ranges::any_of(lines, explains)) std::erase_if(lines, closes);
  std::string out, rest;  // `rest` continues the line before it
  for (size_t i = 0, found = 0; i < std::min(lines.size(), kMaxInspected) && found < kMaxFailures;
       ++i) {
    std::string line = std::string(trimmed(lines[lines.size() - 1 - i])) + "\n";
    if (has_any(line, kFailureWords) ||
        (i < kLastWords && symptom_in(line) != Symptom::kOther && !has_any(line, kSuccessWords))) {
      out.insert(0, line + std::exchange(rest, ""));
      ++found;
    } else {
      rest = continues_error(line) ? line + rest : "";
    }
  }
  return out;
}

std::string last_error_in(std::string_view output) {
  std::string failures = failure_lines(output);
  std::vector<std::string_view> lines = split_text(failures.empty() ? output : failures, '\n');
  std::erase(lines, "");
  std::string out;
  for (auto line = lines.rbegin(); line != lines.rend(); ++line) {
    out.insert(0, out.empty() ? std::string(*line) : std::string(*line) + " ");
    if (failures.empty() || !continues_error(*line) || has_any(*line, kFailureWords)) break;
  }
  return out;
}

Symptom symptom_in(std::string_view text) {
  if (has_any(text, kDiskWords)) return Symptom::kMachine;
  int status = http_status_in(text);
  if (has_any(text, kRejectedWords) || status == 401 || status == 403) return Symptom::kRejected;
  if (status != 0) return Symptom::kBadAnswer;
  return has_any(text, kUnreachableWords) ? Symptom::kUnreachable : Symptom::kOther;
}

bool has_any(std::string_view text, std::span<const char* const> parts) {
  return containerd_error::matches(text, parts);
}

std::set<std::string> words_of(std::string_view text) {
  auto in_word = [](unsigned char c) {
    return std::isalnum(c) || c == '_' || c == '-' || c == '.';
  };
  std::set<std::string> out;
  for (auto at = text.begin(); at != text.end();) {
    auto end = std::find_if_not(at, text.end(), in_word);
    out.emplace(trimmed(std::string_view(at, end), ".-"));
    at = std::find_if(end, text.end(), in_word);
  }
  out.erase("");
  return out;
}

std::vector<std::string> addresses_in(std::string_view text) {
  constexpr size_t kMaxCandidates = 256;
  constexpr int kDnsPort = 53;
  std::vector<std::string> out;
  size_t candidates = 0;
  for (const std::string& word : words_of(text)) {
    if (word.find('.') == word.npos || word.starts_with("127.") || word == "0.0.0.0") continue;
    if (++candidates > kMaxCandidates) break;
    int port = port_after(text, word);
    // With one dot, it may be a place in a source file: "main.go:80".
    bool domain = std::ranges::count(word, '.') > 1 && word == to_lower(word) &&
                  std::isalpha(static_cast<unsigned char>(word.back()));
    bool host =
        has_phrase(text, kBeforeHost + word) || has_phrase(text, kBeforeLookup + word) ||
        (domain && (port != 0 || is_quoted_in(text, word) || has_phrase(text, word + "\n")));
    if (port != kDnsPort && (host || ip::parse_address(word)) &&
        !has_phrase(text, kBeforeClient + word))
      out.push_back(word);
  }
  return out;
}

Clues clues_of(const Case& problem) {
  Clues out;
  const std::string& message = problem.finding.message;
  std::string_view output =
      std::string_view(problem.clues).substr(std::min(message.size(), problem.clues.size()));
  std::string said = failure_lines(output);
  out.vague = said.empty() && !output.empty();
  // The number of an exit code is no value of a field.
  std::string reported = message;
  const bool has_exited = problem.finding.report.exit_code.has_value();
  if (has_exited) reported.erase(0, message.find(':'));
  out.errors = reported + "\n" + said;
  if (out.vague) out.errors += output.substr(output.rfind('\n') + 1);
  out.refused = has_any(out.errors, kRefusedWords);
  out.unresolved = has_any(out.errors, kLookupWords);
  out.crowded = has_any(out.errors, kCrowdedWords);
  out.late = has_any(out.errors, kLateWords);
  out.no_space = has_any(out.errors, std::span(kDiskWords).first(2));
  out.over_quota = has_any(out.errors, std::span(kDiskWords).subspan(1, 1));
  said = out.errors.substr(is_about_own_port(problem.finding) ? reported.size() : 0);
  out.has_output = problem.output_lost || !output.empty() || (has_exited && !reported.empty());
  if (problem.aspect == kSetup) out.symptom = symptom_of_setup(problem.finding);
  if ((problem.aspect & (kCrash | kProbe | kImage)) != 0) out.symptom = symptom_in(said);
  out.no_image = problem.aspect == kImage && out.symptom != Symptom::kUnreachable &&
                 lacks_image(problem.finding);
  if (out.no_image) out.symptom = Symptom::kOther;
  out.of_loading = has_any(out.errors, kLoadingWords);
  out.of_bug = out.of_loading || has_any(out.errors, kBugWords);
  out.routine = routine_words_in(output, out.errors, out.symptom == Symptom::kOther ? 2 : 1);
  std::vector<std::string> all = addresses_in(said);
  if (problem.finding.pod) std::erase(all, problem.finding.pod.field("status.podIP").value_or(""));
  if (!all.empty()) {
    out.address = all.back();  // names sort after numbers, and say more
    out.port = port_after(said, out.address);
    out.as_in_service_variable = has_phrase(said, kSchemeOfServiceVariables + out.address);
  }
  return out;
}

}  // namespace kubus::explanation
