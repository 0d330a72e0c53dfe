production:
  adapter: sqlite3
  database: storage/production.sqlite3
  timeout: 30000
