// Opens a link with a secret in the user's browser. Other users can read a command line, so the
// browser gets the name of a private file that leads to the link.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::cli {

class Browser {
 public:
  Browser() = default;
  ~Browser();  // removes the file; the browser stays open
  Browser(const Browser&) = delete;

  // Returns the program of BROWSER, else xdg-open on a local desktop, else "".
  static std::string program();
  // Doesn't wait for the program. Call it once.
  Status open(const std::string& program, const std::string& link);

 private:
  std::string file_;
};

// Returns the command that forwards `port` from the machine on which the user's SSH session
// started; "" outside such a session.
std::string ssh_tunnel_command(int port);

}  // namespace kubus::cli
