// What the message and the last output of a failure say. Pure.
// Invariant: wording alone blames nobody. It only narrows down the suspects.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "services/history/explanation/record/suspects.h"

namespace kubus::explanation {

enum class Symptom : uint8_t {
  kOther,
  kUnreachable,  // a name doesn't resolve, or a connection fails
  kRejected,     // a peer refuses the credentials or the access
  kBadAnswer,    // a peer answers with an error
  kNamesPeer,    // the error has the address of a peer, and no known wording
  kMachine,      // the kernel, the runtime, the disk or the network of the node
  kWaiting,      // nothing has failed so far
};

struct Clues {
  std::string errors;  // the message, and the lines of the output that report a failure
  bool has_output = false;
  bool unresolved = false;  // the peer's name has no address
  bool vague = false;       // no line reports a failure, and `errors` has the last one
  bool refused = false, late = false, no_space = false;  // as the errors say
  bool over_quota = false;        // the space that is lacking is that of a claim, not of its disk
  bool crowded = false;           // a peer has too many connections
  bool no_image = false;          // the image doesn't exist, or its name is invalid
  bool of_loading = false;        // the language's runtime can't load the code
  bool of_bug = false;            // it reports that, or another mistake in the code
  std::set<std::string> routine;  // words that the program also prints when nothing fails
  Symptom symptom = Symptom::kOther;
  std::string address;  // of the peer, if the errors name one: an IP address or a domain name
  int port = 0;
  bool as_in_service_variable = false;  // the address has the form of NAME_PORT

  bool of_peer() const {
    return symptom == Symptom::kUnreachable || symptom == Symptom::kRejected ||
           symptom == Symptom::kBadAnswer || symptom == Symptom::kNamesPeer;
  }
};

Clues clues_of(const Case& problem);
// Returns the last few lines of a program's output that report a failure, each with its newline.
std::string failure_lines(std::string_view output);
// Returns the last of these as one line; without one, the last line of the output.
std::string last_error_in(std::string_view output);
Symptom symptom_in(std::string_view text);

// Returns the runs of letters, digits, '_', '-' and '.', without dots and dashes at their ends.
std::set<std::string> words_of(std::string_view text);
// Whether the word is unlikely to be in a text by chance: "80B0" or "POOL_SIZE", not "pool" or
// "50".
bool is_distinctive(std::string_view word);
bool is_quoted_in(std::string_view text, std::string_view word);
// Whether the text has the word in the place of a URL's host, or before a port.
bool is_host_in(std::string_view text, const std::string& word);

enum class Naming : uint8_t {
  kNone,
  kLoose,  // a common word or a number, but in quotes or together with its key
  kExact,
};
// Returns how clearly the errors name a word of the value of `key`.
Naming naming_of(std::string_view errors, const std::string& word, const std::string& key);

// Returns the containers and init containers of a Pod or a workload.
boost::json::array containers_of(const Object& holder);
// Returns the paths of the Pod's volumes whose content the history doesn't have, each with the name
// of its claim or "".
std::map<std::string, std::string> unrecorded_mounts_of(const Object& pod);
// Returns the numbers that directly follow these words.
std::vector<size_t> numbers_after(std::string_view text, std::string_view words);
// Whether the text, in lower case, has one of the parts.
bool has_any(std::string_view text, std::span<const char* const> parts);
// Returns the IP addresses and domain names in a text, except those of the own machine. A name
// counts only if it stands where a host does: before a port, in a URL, in quotes or alone.
std::vector<std::string> addresses_in(std::string_view text);

}  // namespace kubus::explanation
