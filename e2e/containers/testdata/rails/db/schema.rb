ActiveRecord::Base.connection.create_table(:payments, if_not_exists: true) { |table| table.string :event }
