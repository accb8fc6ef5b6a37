# Takes the settings from the environment, as the usual image does.
production:
  adapter: postgresql
  host: <%= ENV.fetch("REDMINE_DB_POSTGRES", "localhost") %>
  port: <%= ENV.fetch("REDMINE_DB_PORT", "5432") %>
  database: <%= ENV.fetch("REDMINE_DB_DATABASE", "postgres") %>
  username: <%= ENV.fetch("REDMINE_DB_USERNAME", "postgres") %>
  password: <%= ENV["REDMINE_DB_PASSWORD"] %>
  encoding: <%= ENV.fetch("REDMINE_DB_ENCODING", "utf8") %>
